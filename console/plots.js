// Rates and latencies of the last minutes, from samples of the member's /metrics.

import { page } from './api.js';
import { h, svg } from './dom.js';
import { amount, duration } from './format.js';

/** @typedef {{time: number, counters: Map<string, number>}} Sample */

const KEPT_MS = 300000;
const LEAST_MS = 30000;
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

/** Reads the counters of the plots from /metrics, and drops samples that are too old. */
export async function takeSample() {
  /** @type {Sample['counters']} */
  const counters = new Map();
  for (const line of (await page('../metrics')).split('\n')) {
    const timed = TIMED_CALLS.exec(line);
    const name = timed ? `calls_${timed[1]}` : line.slice(0, line.indexOf(' '));
    if (PLOTS.some(({ counter, per }) => name === counter || name === per)) {
      counters.set(name, (counters.get(name) ?? 0) + Number(line.slice(line.lastIndexOf(' '))));
    }
  }
  const time = performance.now();
  samples = [...samples.filter(sample => sample.time > time - KEPT_MS), { time, counters }];
}

/** A counter that has gone back was reset by a restart, and gives no point. @param {typeof PLOTS[number]} plot */
function points({ counter, per }) {
  return samples.flatMap(({ time, counters }, i) => {
    const before = samples[i - 1];
    if (before === undefined) return [];
    /** @param {string} name */
    const growth = name => (counters.get(name) ?? 0) - (before.counters.get(name) ?? 0);
    const steps = per === undefined ? time - before.time : growth(per);
    return steps > 0 && growth(counter) >= 0
      ? [{ time, value: (1000 * growth(counter)) / steps }]
      : [];
  });
}

/** @param {typeof PLOTS[number]} plot */
function draw(plot) {
  const series = points(plot);
  const now = samples.at(-1)?.time ?? 0;
  const span = Math.max(now - (samples[1]?.time ?? now), LEAST_MS);
  const peak = Math.max(0, ...series.map(({ value }) => value));
  const xs = series.map(({ time }) => (WIDTH * (1 - (now - time) / span)).toFixed(1));
  const line = series
    .map(
      ({ value }, i) =>
        `${xs[i]},${(HEIGHT - 1 - ((HEIGHT - 8) * value) / (peak || 1)).toFixed(1)}`,
    )
    .join(' ');
  const last = series.at(-1);
  return h(
    'figure',
    { class: 'card plot', 'aria-label': plot.title },
    h('figcaption', {}, plot.title),
    h('strong', {}, amount(last?.time === now ? last.value : null, plot.unit)),
    svg(
      'svg',
      { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: 'none', 'aria-hidden': 'true' },
      last !== undefined &&
        svg('polygon', { points: `${xs[0]},${HEIGHT} ${line} ${xs.at(-1)},${HEIGHT}` }),
      svg('polyline', { points: line }),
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
