# One job of the workers trial, for `wiber run`: bash job.sh FOLDER WORKER. Standard input is {"Number":N,"Ms":N,"Failures":N}.
folder=$1 worker=$2
began=${EPOCHREALTIME/[.,]/}
IFS=':,}' read -r _ job _ ms _ failures _
echo "$worker $job $began" >> "$folder/$worker.records"

printf -v seconds '%d.%03d' $((ms / 1000)) $((ms % 1000))
sleep "$seconds"

outcome=ok
for ((i = 0; i < failures; i++)); do
    if [[ ! -e $folder/$job.$i.failure ]]; then
        : > "$folder/$job.$i.failure"
        outcome=failed
        break
    fi
done

echo "$worker $job $began ${EPOCHREALTIME/[.,]/} $outcome" >> "$folder/$worker.records"
[[ $outcome == ok ]]
