/** Collects a node's diagnostics for troubleshooting: its settings, metrics and runtime. */
import * as Effect from "effect/Effect"
import * as Metric from "effect/Metric"
import * as Schema from "effect/Schema"

/** A node's settings, metrics and runtime. Contains no secrets, because the core package holds none. */
export interface Diagnostics {
  /** The JavaScript runtime, such as `Node.js/24`; absent if the platform does not report it. */
  readonly runtime?: string
  /** The node's limits, attributes and startup options. */
  readonly settings: Readonly<Record<string, string | number | boolean>>
  /** The node's metrics, with keys such as `alarms{kind="disk"}`. */
  readonly metrics: Readonly<Record<string, number>>
}

export const Json: Schema.Codec<Diagnostics, unknown> = Schema.Struct({
  runtime: Schema.optionalKey(Schema.String),
  settings: Schema.Record(Schema.String, Schema.Union([Schema.String, Schema.Finite, Schema.Boolean])),
  metrics: Schema.Record(Schema.String, Schema.Finite)
})

declare const navigator: { readonly userAgent?: string } | undefined

const prefix = "effect_raft_"

/** The numeric values of a metric, each with the suffix for its name. */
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
    const pairs = Object.entries(labels).map(([name, value]) => `${name}=${JSON.stringify(value)}`)
    const labelSet = pairs.length === 0 ? "" : `{${pairs.join()}}`
    return numbersOf(metric).flatMap(([suffix, value]) =>
      Number.isFinite(value) ? [[`${metric.id.slice(prefix.length)}${suffix}${labelSet}`, value]] : []
    )
  }))

const settingOf = (value: unknown): string | number | boolean => {
  if (typeof value === "object") return JSON.stringify(value)
  // Write infinity ("no limit") as a string, because JSON cannot represent it.
  return typeof value === "boolean" || (typeof value === "number" && Number.isFinite(value)) ? value : String(value)
}

const settingsOf = (given: object): Diagnostics["settings"] =>
  Object.fromEntries(
    Object.entries(given).filter(([, value]) => value !== undefined).map(([name, value]) => [name, settingOf(value)])
  )

/** Collects the diagnostics of the node `id`, which has these `settings`. */
export const read = (id: string, settings: object): Effect.Effect<Diagnostics> =>
  Effect.map(Metric.snapshot, (all) => {
    const runtime = typeof navigator === "undefined" ? undefined : navigator.userAgent
    return { ...(runtime !== undefined && { runtime }), settings: settingsOf(settings), metrics: metricsOf(all, id) }
  })
