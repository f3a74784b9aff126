# shellcheck shell=bash
# One job of the workers trial, for `wiber run`: bash job.sh FOLDER WORKER. Standard input is {"Number":N,"Ms":N,"Failures":N,"PostponeMs":N}.
folder=$1 worker=$2
began=${EPOCHREALTIME/[.,]/}
IFS=':,}' read -r _ job _ ms _ failures _ postpone _
if ((postpone > 0)) && [[ ! -e $folder/$job.postponed ]]; then
    echo -n "$worker $job $began" > "$folder/$job.postponed"
    echo "${postpone}ms" > "$WIBER_MESSAGE_POSTPONE_FILE"
    exit
fi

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
