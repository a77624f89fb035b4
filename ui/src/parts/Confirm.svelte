<script lang="ts">
  // Asks for the name of what a dangerous action strikes, and carries it out.
  import { ask } from '../api/client'
  import type { Impact } from '../api/types.gen'
  import Effects from './Effects.svelte'
  import Said from './Said.svelte'

  interface Props {
    /** label is the question, for example "Remove cluster eu"; the button says it, or only its first word. */
    label: string
    brief?: boolean
    name: string
    effect: string
    /** dryRun is the action's request, if the API can preview its effect on traffic. */
    dryRun?: { method: 'POST' | 'DELETE'; path: string }
    act: () => Promise<void>
  }
  let { label, brief = false, name, effect, dryRun, act }: Props = $props()
  let dialog: HTMLDialogElement
  let typed = $state('')
  let failure = $state('')
  let acting = $state(false)
  let preview = $state.raw<Promise<{ impact?: Impact }>>()

  async function strike(event: SubmitEvent): Promise<void> {
    event.preventDefault()
    if (typed !== name || acting) return
    acting = true
    try {
      await act()
      dialog.close()
    } catch (error) {
      failure = (error as Error).message
    }
    acting = false
  }
</script>

<button
  class={['danger', { brief }]}
  aria-label={label}
  onclick={() => {
    typed = failure = ''
    preview = dryRun && ask(`${dryRun.path}?dryRun=true`, { method: dryRun.method })
    dialog.showModal()
  }}>{brief ? label.split(' ')[0] : label}</button
>
<dialog bind:this={dialog} aria-label={label}>
  <form onsubmit={strike}>
    <h2>{label}?</h2>
    <p><Said text={effect} /></p>
    {#await preview}
      <p class="quiet">Previewing the effect on traffic …</p>
    {:then found}
      <Effects label="Warning" effects={found?.impact?.harms} />
      <Effects label="Not judged" effects={found?.impact?.notJudged} />
    {:catch error}
      <p><strong>Not judged:</strong> {error.message}</p>
    {/await}
    <label class="field">Type “{name}” to confirm <input bind:value={typed} autocomplete="off" autocapitalize="off" spellcheck="false" /></label>
    {#if failure}<p class="bad" role="alert">{failure}</p>{/if}
    <p class="row">
      <button class="danger" disabled={typed !== name || acting}>{label}</button>
      <button type="button" onclick={() => dialog.close()}>Cancel</button>
    </p>
  </form>
</dialog>

<style>
  button[aria-label]::after {
    content: ' …';
  }
  .brief {
    min-height: 1.75rem;
    font-size: 0.8125rem;
  }
  dialog {
    max-width: min(32rem, calc(100vw - 2rem));
    border: 1px solid var(--line);
    border-radius: 8px;
    background: var(--card);
    color: var(--text);
    padding: 1.25rem;
  }
  dialog::backdrop {
    background: rgb(0 0 0 / 50%);
  }
  form {
    display: grid;
    gap: 0.75rem;
  }
</style>
