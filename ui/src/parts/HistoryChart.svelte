<script lang="ts">
  // Requests and errors over time, with the changes above them. A native slider covers it, so keyboard, touch and screen readers work as everywhere.
  import { live } from '../api/live.svelte'
  import type { GraphSeries } from '../api/types.gen'
  import { describe, minuteOf, runs, signs, steps } from '../model/history'
  import { moment, rate, share } from '../model/words'

  /** at is the selected time; empty for the present, which is the slider's last position. */
  let { series, at, select }: { series: GraphSeries; at: string; select: (at: string) => void } = $props()
  const points = $derived(series.points)
  const position = $derived(at ? Math.max(0, Math.min(points.length - 1, minuteOf(points, at) || 0)) : points.length)
  const busiest = $derived(Math.max(0.1, ...points.map(p => p.rates?.requests ?? 0)))
  const worst = $derived(Math.max(0.05, ...points.flatMap(p => [p.rates?.peakFailing ?? 0, p.rates?.peakRejected ?? 0])))
  const markers = $derived(Map.groupBy(series.changes, c => Math.min(points.length, minuteOf(points, c.at))))
  const left = (i: number): string => `${(100 * (i + 0.5)) / (points.length + 1)}%`
  const time = (i: number): string => moment(Date.parse(points[i]?.at ?? ''), live.now).slice(0, -3)
</script>

<div class="chart">
  <div aria-hidden="true">
    {#each runs(points, p => Boolean(p.missing)) as run (run.from)}
      <span class="gap" style:left={left(run.from - 0.5)} style:width={left(run.length - 0.5)}></span>
    {/each}
    <svg viewBox="0 0 {points.length + 1} 1" preserveAspectRatio="none">
      <path class="requests" d={steps(points, p => p.rates && p.rates.requests / busiest)} />
      <path class="rejected" d={steps(points, p => (p.rates?.peakRejected ? p.rates.peakRejected / worst : undefined))} />
      <path class="failing" d={steps(points, p => (p.rates?.peakFailing ? p.rates.peakFailing / worst : undefined))} />
    </svg>
    {#each markers as [i, changes] (i)}
      {const type = $derived((changes.find(c => c.type !== 'problem') ?? changes[0]!).type)}
      <span class="marker {type}" style:left={left(i)}><span title={changes.map(c => c.message).join('\n')}>{signs[type]}</span></span>
    {/each}
    <span class="cursor" style:left={left(position)}></span>
  </div>
  <input type="range" aria-label="Time" min="0" max={points.length} value={position} style:--half={left(0)}
    aria-valuetext={points[position] ? `${time(position)}: ${describe(points[position])}` : 'now'}
    oninput={event => select(points[event.currentTarget.valueAsNumber]?.at ?? '')} />
</div>
<p class="row apart quiet">
  <span>{time(0)}</span>
  <span class="row key">
    <span><i class="requests"></i> requests, up to {rate(busiest)}/s</span>
    <span><i class="failing"></i> errors and <i class="rejected"></i> rejections, up to {share(worst, 1)}</span>
    <span><i class="gap"></i> data missing</span>
    <span>{signs.policy} policy {signs.rollout} rollout {signs.problem} problem</span>
  </span>
  <span>now</span>
</p>

<style>
  .chart {
    position: relative;
    height: 3.75rem;
    margin: 1rem 0.5rem 0;
    border-bottom: 1px solid var(--edge);
  }
  svg,
  .chart .gap,
  .marker,
  .cursor,
  input {
    position: absolute;
    top: 0;
    height: 100%;
  }
  svg {
    width: 100%;
    overflow: visible;
  }
  /* The stroke keeps one minute of a day visible on a phone. */
  path {
    fill: color-mix(in srgb, var(--tone) 30%, transparent);
    stroke: var(--tone);
    stroke-width: 1.5;
    vector-effect: non-scaling-stroke;
  }
  .requests {
    --tone: color-mix(in srgb, var(--accent) 40%, var(--card));
  }
  .failing,
  .problem {
    --tone: var(--error);
  }
  .rejected {
    --tone: var(--warning);
  }
  .policy,
  .rollout {
    --tone: var(--accent);
  }
  .gap {
    min-width: 2px;
    background: repeating-linear-gradient(135deg, var(--line) 0 2px, transparent 2px 6px);
  }
  .marker {
    border-left: 1px dashed var(--tone);
    color: var(--tone);
  }
  .marker span {
    position: absolute;
    bottom: 100%;
    translate: -50% 0;
    font-size: 0.8125rem;
    line-height: 1.3;
  }
  .cursor {
    width: 2px;
    translate: -50% 0;
    background: var(--text);
  }
  .cursor::after {
    content: '';
    position: absolute;
    left: -6px;
    bottom: -7px;
    width: 14px;
    height: 14px;
    border-radius: 50%;
    background: var(--text);
  }
  /* The invisible thumb's center moves between the centers of the first and the last minute. */
  input {
    left: calc(var(--half) - 0.75rem);
    width: calc(100% - 2 * var(--half) + 1.5rem);
    max-width: none;
    margin: 0;
    padding: 0;
    border: 0;
    appearance: none;
    background: none;
    cursor: ew-resize;
    touch-action: pan-y;
  }
  input::-webkit-slider-thumb {
    appearance: none;
    width: 1.5rem;
    height: 3.75rem;
    opacity: 0;
  }
  input::-moz-range-thumb {
    width: 1.5rem;
    height: 3.75rem;
    opacity: 0;
  }
  p {
    flex-wrap: nowrap;
    align-items: start;
    font-size: 0.8125rem;
  }
  .key {
    justify-content: center;
    gap: 0 1.25rem;
  }
  @media (max-width: 40rem) {
    p {
      flex-wrap: wrap;
    }
    .key {
      order: 1;
      justify-content: start;
    }
  }
  i {
    display: inline-block;
    width: 0.7rem;
    height: 0.7rem;
    border: 1px solid var(--tone, var(--edge));
    border-radius: 2px;
    background-color: var(--tone);
  }
</style>
