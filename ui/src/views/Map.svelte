<script lang="ts">
  import { session } from '../api/session.svelte'
  import type { Overview } from '../api/types.gen'
  import { flowState, flowWords } from '../model/flow'
  import { arrow, labels, lay, nameLines } from '../model/layout'
  import { type Box, mostBoxes, picture, type Way } from '../model/map'
  import { words } from '../model/state'
  import { counted } from '../model/traffic'
  import { ofTrouble } from '../model/troubles'
  import { count, many, rate, share, within } from '../model/words'
  import Mark from '../parts/Mark.svelte'
  import Troubles from '../parts/Troubles.svelte'
  import Ways from '../parts/Ways.svelte'
  import Word from '../parts/Word.svelte'
  import { at, place } from '../router.svelte'
  import WhatIf from './WhatIf.svelte'

  let { o }: { o: Overview } = $props()
  /** More arrows are not drawn at a time; those with trouble and the busiest are. */
  const mostArrows = 60

  let width = $state(0)
  const open = $derived(place.chosen('region'))
  const chosen = $derived(o.clusters.find(c => c.name === place.chosen('cluster')))
  // A cluster that is chosen is drawn by itself, however many there are.
  const drawn = $derived(picture(o, open || (chosen?.region ?? '')))
  const sheet = $derived(lay(drawn.boxes, width))
  const own = $derived(chosen ? drawn.ways.filter(w => touches(w, chosen.name)) : drawn.ways)
  const arrows = $derived.by(() => {
    const most = Math.max(...own.map(w => w.calls), 0)
    return own.slice(0, mostArrows).map(w => arrow(sheet, w, most))
  })
  // On a phone there is room for the words of one cluster's ways only.
  const texts = $derived(sheet.narrow && !chosen && arrows.length > 4 ? [] : labels(sheet, arrows, say))

  function touches(way: Way, name: string): boolean {
    return [way.from, way.to].some(b => b.clusters.some(c => c.name === name))
  }

  function say(way: Way): string[] {
    const state = flowState(way)
    const numbers = sheet.narrow ? `${rate(way.calls)}/s` : `${rate(way.calls)}/s · ${share(way.failing, way.calls)} fail${way.p99 ? ` · ${within(way.p99)}` : ''}`
    const words = [...(state === 'well' ? [] : [flowWords[state]]), ...(way.calls > 0 ? [numbers] : [])]
    return words.length > 0 ? words : ['no new requests']
  }

  function address(box: Box): string {
    if (box.kind !== 'cluster') return at(['map'], { region: box.kind === 'region' ? box.region : '' })
    return at(['map'], { region: open, cluster: box.name === chosen?.name ? '' : box.name })
  }

  function capacity(box: Box): string {
    const sum = (of: 'ready' | 'total' | 'services'): number => box.clusters.reduce((n, c) => n + c[of], 0)
    if (box.kind !== 'cluster') return many(box.clusters.length, 'cluster')
    if (sum('services') === 0) return sheet.narrow ? 'no service' : 'exports no service'
    return sheet.narrow ? `${sum('ready')}/${sum('total')}` : `${sum('ready')} of ${sum('total')} ready`
  }

  /** callsOf says what becomes of a box's calls that go to no other box. */
  function callsOf(box: Box): string {
    const [within, lost, untold] = [drawn.within.get(box.key) ?? { calls: 0, failing: 0 }, drawn.lost.get(box.key) ?? 0, drawn.untold.get(box.key) ?? 0]
    const failing = within.failing > 0 ? `, ${share(within.failing, within.calls)} fail` : ''
    return [
      lost > 0 && `${rate(lost)}/s without endpoint`,
      within.calls > 0 && `${rate(within.calls)} req/s local${failing}`,
      untold > 0 && `${rate(untold)}/s to unknown cluster`,
    ].filter(Boolean).join(', ')
  }

  /** facts are the lines below a box's name. */
  function facts(box: Box): string[] {
    if (sheet.narrow) return [box.state === 'ok' ? `ok, ${capacity(box)}` : words[box.state]]
    const own = callsOf(box)
    return [`${words[box.state]}, ${capacity(box)}`, ...(own ? [fit(own, sheet.box.width + 20)] : [])]
  }

  /** fit shortens a text to a width, by the width of most letters. */
  function fit(text: string, room: number): string {
    const letters = Math.floor(room / 7.6)
    return text.length <= letters ? text : text.slice(0, letters - 1) + '…'
  }
</script>

<div class="row apart">
  <h1 tabindex="-1">Map</h1>
  <ul class="row quiet legend" aria-hidden="true">
    {#each ['well', 'away', 'failing', 'broken'] as const as state}
      <li><svg width="34" height="8"><path class="way {state}" d="M1 4H33" stroke-width="3" /></svg> {flowWords[state]}</li>
    {/each}
  </ul>
</div>

{#if drawn.folded}
  <p class="quiet">
    {count(o.clusters.length)} clusters are too many to draw: above {mostBoxes}, the map shows regions. Select one to expand it.
    {#if open || chosen}<a href={at(['map'])}>Close {open || chosen?.region}</a>{/if}
  </p>
{/if}

<div class={['sheet', { narrow: sheet.narrow }]} bind:clientWidth={width}>
  {#if width > 0}
    <svg {width} height={sheet.height} role="group" aria-label="Map of clusters. The table below has all its numbers">
      {#each sheet.areas as area}
        <rect class="area" x={area.x} y={area.y} width={area.width} height={area.height} rx="8" />
        <text class="region" x={area.x + 12} y={area.y + 19}>{fit(area.name, area.width - 16)}</text>
      {/each}
      <g aria-hidden="true">
        {#each arrows as a}
          <g class="way {flowState(a.way)}">
            <title>{a.way.from.name} → {a.way.to.name}: {say(a.way).join(', ')}</title>
            <path d={a.path} stroke-width={a.width} />
            <path class="head" d={a.head} />
          </g>
        {/each}
        {#each texts as t}
          <g class="label {flowState(t.arrow.way)}">
            <rect x={t.x} y={t.y} width={t.width} height={t.height} rx="4" />
            {#each t.lines as line, i}
              <text x={t.x + t.width / 2} y={t.y + 14 + i * 15}>{line}</text>
            {/each}
          </g>
        {/each}
      </g>
      {#each sheet.spots.values() as { box, x, y } (box.key)}
        {const lines = $derived(sheet.narrow ? nameLines(box.name) : [fit(box.name, sheet.box.width - 34)])}
        <a
          href={address(box)}
          class={{ chosen: box.name === chosen?.name }}
          aria-current={box.name === chosen?.name ? 'true' : undefined}
        >
          <rect class="box {box.state}" {x} {y} width={sheet.box.width} height={sheet.box.height} rx="6"><title>{box.name}{callsOf(box) && `: ${callsOf(box)}`}</title></rect>
          {#if sheet.narrow}
            {#each lines as line, i}<text class="name" x={x + 8} y={y + 17 + i * 16}>{line}</text>{/each}
            <Mark of={box.state} size={13} x={x + 8} y={y + sheet.box.height - 20} />
            <text class="more" x={x + 25} y={y + sheet.box.height - 9}>{facts(box)[0]}</text>
          {:else}
            <Mark of={box.state} size={14} x={x + 9} y={y + 8} />
            <text class="name" x={x + 28} y={y + 20}>{lines[0]}</text>
            {#each facts(box) as fact, i}<text class="more" x={x + 10} y={y + 37 + i * 16}>{fact}</text>{/each}
          {/if}
        </a>
      {/each}
    </svg>
  {/if}
</div>
{#if own.length > mostArrows}
  <p class="quiet">{mostArrows} of {count(own.length)} paths are shown: those with problems, and the busiest. Select a cluster to see its paths.</p>
{/if}

{#if chosen}
  <section class="card">
    <div class="row apart">
      <h2>Cluster {chosen.name}</h2>
      <a href={at(['map'], { region: open })}>Show all clusters</a>
    </div>
    <p class="row">
      <Word of={drawn.boxes.find(b => b.name === chosen.name)?.state ?? 'unknown'} />
      <a href={at(['services'], { cluster: chosen.name })}>{many(chosen.services, 'service')}</a>
      <span>{chosen.ready} of {chosen.total} workloads ready</span>
      <span>{many(chosen.gateways, 'gateway')}</span>
    </p>
    <Troubles problems={o.problems.filter(p => p.clusters?.includes(chosen.name)).map(ofTrouble)} none="No problems." />
    {#if !session.readable}
      <WhatIf place="cluster/{chosen.name}" question="What would happen if it failed?" />
      <WhatIf place="region/{chosen.region}" question="What would happen if all of region {chosen.region} failed?" />
    {/if}
  </section>
{/if}

<section class="card">
  <h2>Traffic between {drawn.folded ? 'regions and clusters' : 'clusters'}{chosen ? `, from and to ${chosen.name}` : ''}</h2>
  {#if !counted(o)}<p class="quiet">No request metrics yet.</p>{/if}
  <Ways name="Traffic between clusters" ways={own} none={o.counting.missing.length > 0 || !counted(o) ? 'No known cross-cluster traffic.' : 'No cross-cluster traffic.'} />
</section>

<style>
  .sheet {
    overflow: hidden;
    min-width: 0;
  }
  .sheet svg {
    display: block;
  }
  text {
    fill: var(--text);
  }
  .area {
    fill: var(--raised);
  }
  .region {
    fill: var(--quiet);
    font-size: 0.8125rem;
    font-weight: 600;
  }
  .box {
    fill: var(--card);
    stroke: var(--edge);
  }
  .box.error,
  .box.unreached {
    stroke: var(--error);
    stroke-width: 2;
  }
  .box.warning,
  .box.silent {
    stroke: var(--warning);
    stroke-width: 2;
  }
  a:hover .box,
  a.chosen .box {
    stroke: var(--accent);
    stroke-width: 3;
  }
  a:focus-visible {
    outline: none;
  }
  a:focus-visible .box {
    stroke: var(--accent);
    stroke-width: 4;
  }
  .name {
    font-weight: 600;
  }
  .more {
    fill: var(--quiet);
    font-size: 0.75rem;
  }
  .narrow .name {
    font-size: 0.8125rem;
  }
  .way {
    color: var(--edge);
  }
  .way.away {
    color: var(--accent);
  }
  .way.failing,
  .way.broken {
    color: var(--error);
  }
  path {
    fill: none;
    stroke: currentcolor;
  }
  path.head {
    fill: currentcolor;
    stroke: none;
  }
  .away path:not(.head),
  path.away {
    stroke-dasharray: 14 3;
  }
  .failing path:not(.head),
  path.failing {
    stroke-dasharray: 6 4;
  }
  .broken path:not(.head),
  path.broken {
    stroke-dasharray: 2 4;
  }
  .label rect {
    fill: var(--card);
    stroke: var(--line);
  }
  .label text {
    font-size: 0.75rem;
    text-anchor: middle;
  }
  .label.away text:first-of-type {
    fill: var(--accent);
    font-weight: 600;
  }
  .label:is(.failing, .broken) text:first-of-type {
    fill: var(--error);
    font-weight: 600;
  }
  .legend {
    font-size: 0.8125rem;
  }
</style>
