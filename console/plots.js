// Rates and latencies of the last minutes, from samples of the member's /metrics.

import { metrics } from './api.js';
import { h, svg } from './dom.js';
import { amount, duration } from './format.js';

/**
 * @typedef {{time: number, counters: Map<string, number>}} Sample
 * @typedef {{from: number, to: number, value: number}} Point
 */

const KEPT_MS = 300000;
const LEAST_MS = 30000;
// Samples are further apart only if the page has not run, or the member has not answered.
const GAP_MS = 20000;
const [WIDTH, HEIGHT] = [300, 70];

// Calls that never end, or that wait for other clients, would say nothing about the member.
const TIMED_CALLS =
  /^grpc_server_handling_seconds_(sum|count)\{.*grpc_method="(?:Range|Put|DeleteRange|Txn)"/;

/** A plot shows the growth of a counter for each second, or for each step of the counter `per`. */
const PLOTS = [
  { title: 'Commits', unit: '/ s', counter: 'etcd_server_proposals_committed_total' },
  { title: 'Key requests', unit: '/ s', counter: 'calls_count' },
  { title: 'Request latency', unit: 'ms', counter: 'calls_sum', per: 'calls_count' },
  {
    title: 'Log flush latency',
    unit: 'ms',
    counter: 'etcd_disk_wal_fsync_duration_seconds_sum',
    per: 'etcd_disk_wal_fsync_duration_seconds_count',
  },
];

/** @type {Sample[]} */
let samples = [];

/** Reads the counters of the plots from /metrics, and drops samples that are too old.  A failure gives one without counters. */
export async function takeSample() {
  /** @type {Sample['counters']} */
  const counters = new Map();
  for (const line of (await metrics().catch(() => '')).split('\n')) {
    const timed = TIMED_CALLS.exec(line);
    const name = timed ? `calls_${timed[1]}` : line.slice(0, line.indexOf(' '));
    if (PLOTS.some(({ counter, per }) => name === counter || name === per)) {
      counters.set(name, (counters.get(name) ?? 0) + Number(line.slice(line.lastIndexOf(' '))));
    }
  }
  // performance.now() may stand still while the machine sleeps.
  const time = Date.now();
  samples = [...samples.filter(sample => sample.time > time - KEPT_MS), { time, counters }];
}

/** The value between two samples; undefined if they do not tell it. @param {typeof PLOTS[number]} plot @param {Sample} before @param {Sample} after */
function valueBetween({ counter, per }, before, after) {
  if (before.counters.size === 0 || after.counters.size === 0) return undefined;
  /** @param {string} name */
  const growth = name => (after.counters.get(name) ?? 0) - (before.counters.get(name) ?? 0);
  const steps = per === undefined ? after.time - before.time : growth(per);
  // A counter that has gone back was reset by a restart.
  return steps > 0 && growth(counter) >= 0 && after.time - before.time < GAP_MS
    ? (1000 * growth(counter)) / steps
    : undefined;
}

/** The points of a plot, in runs without a gap: a line across one would show values that nobody has measured. @param {typeof PLOTS[number]} plot */
function runsOf(plot) {
  /** @type {[Point, ...Point[]][]} */
  const runs = [];
  samples.forEach((after, i) => {
    const before = samples[i - 1];
    const value = before && valueBetween(plot, before, after);
    if (before === undefined || value === undefined) return;
    const point = { from: before.time, to: after.time, value };
    const run = runs.at(-1);
    if (run?.at(-1)?.to === point.from) run.push(point);
    else runs.push([point]);
  });
  return runs;
}

/** @param {typeof PLOTS[number]} plot */
function draw(plot) {
  const runs = runsOf(plot);
  const now = samples.at(-1)?.time ?? 0;
  const span = Math.max(now - (samples[0]?.time ?? now), LEAST_MS);
  const peak = Math.max(0, ...runs.flat().map(({ value }) => value));
  const last = runs.flat().at(-1);
  /** @param {number} time */
  const x = time => (WIDTH * (1 - (now - time) / span)).toFixed(1);
  /** @param {number} value */
  const y = value => (HEIGHT - 1 - ((HEIGHT - 8) * value) / (peak || 1)).toFixed(1);
  /** @param {typeof runs[number]} run */
  function shapes(run) {
    const [{ from, value }] = run;
    const line = [{ to: from, value }, ...run].map(p => `${x(p.to)},${y(p.value)}`).join(' ');
    const end = x(run.at(-1)?.to ?? from);
    return [
      svg('polygon', { points: `${x(from)},${HEIGHT} ${line} ${end},${HEIGHT}` }),
      svg('polyline', { points: line }),
    ];
  }
  return h(
    'figure',
    { class: 'card plot', 'aria-label': plot.title },
    h('figcaption', {}, plot.title),
    h('strong', {}, amount(last?.to === now ? last.value : null, plot.unit)),
    svg(
      'svg',
      { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: 'none', 'aria-hidden': 'true' },
      ...runs.flatMap(shapes),
    ),
    h(
      'small',
      {},
      h('span', {}, `last ${duration(span / 1000)}`),
      h('span', {}, `peak ${amount(last && peak, plot.unit)}`),
    ),
  );
}

export const plots = () => PLOTS.map(draw);
