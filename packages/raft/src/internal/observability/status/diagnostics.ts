/** What those who look for a fault want to know of a node: its settings, its metrics, and what runs it. */
import * as Effect from "effect/Effect"
import * as Metric from "effect/Metric"
import * as Schema from "effect/Schema"

/** No secret is in it: the core has none. */
export interface Diagnostics {
  /** Such as `Node.js/24`; absent if the platform does not tell. */
  readonly runtime?: string
  /** The limits of the node, its attributes, and how it was started. */
  readonly settings: Readonly<Record<string, string | number | boolean>>
  /** The metrics of the node, as `alarms{kind="disk"}`. */
  readonly metrics: Readonly<Record<string, number>>
}

export const Json: Schema.Codec<Diagnostics, unknown> = Schema.Struct({
  runtime: Schema.optionalKey(Schema.String),
  settings: Schema.Record(Schema.String, Schema.Union([Schema.String, Schema.Finite, Schema.Boolean])),
  metrics: Schema.Record(Schema.String, Schema.Finite)
})

declare const navigator: { readonly userAgent?: string } | undefined

const prefix = "effect_raft_"

/** The numbers in the state of a metric, with what stands behind its name. */
const numbersOf = ({ state }: Metric.Metric.Snapshot): ReadonlyArray<readonly [suffix: string, value: number]> => {
  if ("value" in state) return [["", Number(state.value)]]
  if ("count" in state && "sum" in state) {
    return [["_count", Number(state.count)], ["_sum", state.sum], ["_max", state.max]]
  }
  return "count" in state ? [["", Number(state.count)]] : []
}

const metricsOf = (all: ReadonlyArray<Metric.Metric.Snapshot>, id: string): Diagnostics["metrics"] =>
  Object.fromEntries(all.flatMap((metric) => {
    const { cluster: _, node, ...labels } = metric.attributes ?? {}
    if (node !== id || !metric.id.startsWith(prefix)) return []
    const texts = Object.entries(labels).map(([name, value]) => `${name}=${JSON.stringify(value)}`)
    const named = texts.length === 0 ? "" : `{${texts.join()}}`
    return numbersOf(metric).flatMap(([suffix, value]) =>
      Number.isFinite(value) ? [[`${metric.id.slice(prefix.length)}${suffix}${named}`, value]] : []
    )
  }))

const settingOf = (value: unknown): string | number | boolean => {
  if (typeof value === "object") return JSON.stringify(value)
  // No limit is infinity, which JSON does not have.
  return typeof value === "boolean" || (typeof value === "number" && Number.isFinite(value)) ? value : String(value)
}

const settingsOf = (given: object): Diagnostics["settings"] =>
  Object.fromEntries(
    Object.entries(given).filter(([, value]) => value !== undefined).map(([name, value]) => [name, settingOf(value)])
  )

/** `settings` are those of the node with this id. */
export const read = (id: string, settings: object): Effect.Effect<Diagnostics> =>
  Effect.map(Metric.snapshot, (all) => {
    const runtime = typeof navigator === "undefined" ? undefined : navigator.userAgent
    return { ...(runtime !== undefined && { runtime }), settings: settingsOf(settings), metrics: metricsOf(all, id) }
  })
