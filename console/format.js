// Numbers, sizes and times as people read them.  What is not known is a dash.

const UNKNOWN = '–';
const rounded = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 });

/** @param {number | null | undefined} n */
export const count = n => (n == null ? UNKNOWN : n.toLocaleString('en'));

/** @param {number} n @param {string} noun */
export const plural = (n, noun) => `${count(n)} ${noun}${n === 1 ? '' : 's'}`;

/** @param {number | null | undefined} n @param {string} unit */
export const amount = (n, unit) => (n == null ? UNKNOWN : `${rounded.format(n)} ${unit}`);

/** In PostgreSQL's units, where a kB has 1024 bytes. @param {number | null} bytes */
export function size(bytes) {
  if (bytes === null) return UNKNOWN;
  if (bytes < 1024) return plural(bytes, 'byte');
  const power = Math.min(Math.floor(Math.log2(bytes) / 10), 4);
  return amount(bytes / 1024 ** power, `${'kMGT'.charAt(power - 1)}B`);
}

/** @param {number | null | undefined} seconds */
export function duration(seconds) {
  if (seconds == null) return UNKNOWN;
  const whole = Math.floor(seconds);
  if (whole < 120) return `${whole} s`;
  if (whole < 7200) return `${Math.floor(whole / 60)} min`;
  return whole < 172800
    ? `${Math.floor(whole / 3600)} h`
    : `${count(Math.floor(whole / 86400))} days`;
}

/** The time of day, with the date unless that is today. @param {Date} time */
export function clock(time) {
  const today = time.toDateString() === new Date().toDateString();
  return (
    (today ? '' : `${time.toLocaleDateString('en-GB', { day: 'numeric', month: 'short' })} `) +
    time.toLocaleTimeString('en-GB')
  );
}

/** A lease as in the key of a lock.  Those of quorum.acquire() are negative. @param {bigint} id */
export const lease = id => BigInt.asUintN(64, id).toString(16);
