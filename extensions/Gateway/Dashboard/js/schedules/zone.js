// Times in a schedule's own time zone.

/** @type {Map<string, Intl.DateTimeFormat>} By zone, because a formatter is slow to create. */
const formats = new Map();

/**
 * @param {string} time of the API
 * @param {string} timeZone
 * @returns {string} marked as UTC if the browser does not know the zone
 */
export function timeInZone(time, timeZone) {
  let format = formats.get(timeZone);
  try {
    // Swedish dates have the form of ISO 8601.
    format ??= new Intl.DateTimeFormat('sv', { timeZone, dateStyle: 'short', timeStyle: 'medium' });
  } catch {
    return `${timeInZone(time, 'UTC')} UTC`;
  }

  formats.set(timeZone, format);
  return format.format(new Date(time));
}
