// Times of the store as they are shown and typed: to the second, in the browser's zone.

export const ZONE = new Intl.DateTimeFormat().resolvedOptions().timeZone;

const TIME = /^(\d{4}-\d\d-\d\d)(?:[ T](\d\d:\d\d)(:\d\d)? ?(Z|UTC|[-+]\d\d:\d\d)?)?$/;

/** As "2027-01-08 14:00:00", which parseTime() takes. @param {Date} time */
export function showTime(time) {
  const wall = new Date(time.getTime() - time.getTimezoneOffset() * 60000);
  return wall.toISOString().slice(0, 19).replace('T', ' ');
}

/** In UTC, so that a link means the same in every zone. @param {Date} time */
export const timeInAddress = time => `${time.toISOString().slice(0, 19)}Z`;

/** A date, a time of today, or both, perhaps with a zone.  Null if it is none of these. @param {string} text */
export function parseTime(text) {
  const today = showTime(new Date()).slice(0, 10);
  const [, date, minute = '00:00', second = ':00', zone = ''] =
    TIME.exec(/^\d\d:/.test(text) ? `${today} ${text}` : text) ?? [];
  if (date === undefined) return null;
  const time = new Date(`${date}T${minute}${second}${zone.replace('UTC', 'Z')}`);
  // Date takes the 30th of February for a day in March.
  const exists = new Date(date).getUTCDate() === Number(date.slice(-2));
  return exists && time.getUTCFullYear() <= 9999 ? time : null;
}
