<script lang="ts">
  // The effects that the preview of a write has found, or could not judge.
  import type { ImpactEffect } from '../api/types.gen'

  let { label, effects = [] }: { label: string; effects?: ImpactEffect[] } = $props()
  const most = 10
</script>

{#each effects.slice(0, most) as effect, i (i)}<p><strong>{label}:</strong> {effect.message}</p>{/each}
{#if effects.length > most}<p class="quiet">and {effects.length - most} more</p>{/if}
