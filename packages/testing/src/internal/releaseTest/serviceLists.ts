/** Matches the typed services of two versions by ID, as a finalized cluster does. */
import * as Replicated from "effect-raft/Replicated"
import { listOrRetire } from "effect-raft/shared/DeployAdvice"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { type Layers, typed } from "./parts.ts"

/** A retired service can be described only beside a running one. */
const empty = Replicated.Service()("effect-raft/Empty", { state: Schema.Null, commands: {}, queries: {} })
  .toLayer(null, {})

export type Service = NonNullable<Replicated.Description["services"]>[number] & { readonly layer: Layers[number] }

const servicesOf = (layers: Layers) =>
  typed(layers).flatMap((layer) =>
    Replicated.describe([empty, layer]).services?.slice(1).map((service) => ({ ...service, layer })) ?? []
  )

export const running = (layers: Layers): ReadonlyArray<Service> =>
  servicesOf(layers).filter(({ isRetired }) => !isRetired)

export const hasRunning = (layers: Layers): boolean => running(layers).length > 0

/** The running services of `from` that `to` does not list. */
export const unlisted = (from: Layers, to: Layers): ReadonlyArray<Service> => {
  const listed = servicesOf(to).map(({ id }) => id)
  return running(from).filter(({ id }) => !listed.includes(id))
}

/** Reports a service that `from` has retired and `to` runs. */
export const revived = (from: Layers, to: Layers): string | undefined => {
  const ids = running(to).map(({ id }) => id)
  const found = servicesOf(from).find(({ id, isRetired }) => isRetired && ids.includes(id))
  return found && `${found.id} was retired, so its state is gone`
}

/** Reports a service that `after` drops without retiring it. */
export const dropped = (before: Layers, after: Layers): string | undefined =>
  unlisted(before, after).map(({ id }) => `all members run ${id}, but the new version does not. ${listOrRetire(id)}`)[0]

/** Reports a new service that stores a state even if no caller uses it. */
export const selfStarting = Effect.fnUntraced(function*(before: Layers, after: Layers) {
  for (const { id, layer } of unlisted(after, before)) {
    const { abilities = [], due } = yield* layer.machine
    if ((due?.(abilities) ?? Infinity) < Infinity) {
      return `\`onDue\` changes ${id}, which the older version does not run`
    }
  }
  return undefined
})

/**
 * Returns the typed services of both versions with the first service of `before` in front, so that their commands have
 * the same names. If `after` retires that service, it stays in the list unchanged.
 */
export const align = (before: Layers, after: Layers): readonly [before: Layers, after: Layers] => {
  const [first] = running(before)
  if (first === undefined) return [before, after]
  const reorder = (layers: Layers) => {
    const all = servicesOf(layers)
    const head = all.find(({ id, isRetired }) => id === first.id && !isRetired) ?? first
    return [head, ...all.filter(({ id }) => id !== first.id)].map(({ layer }) => layer)
  }
  return [reorder(before), reorder(after)]
}
