/** The releases of a billing application. Its state lists every charge, so a rewritten one shows. */
import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import { type Context, Effect, Layer, Schema } from "effect"
import { type Raft, Replicated } from "effect-raft"
import * as Ledger from "./Ledger.ts"

export interface Release {
  /** What `Charge` adds. Default: 100. */
  readonly price?: number
  readonly version?: number
  /** The price of the kept previous handler. */
  readonly previous?: number
  /** A further payload field, which callers send. */
  readonly tip?: "optional" | "required"
  /** Whether `Rebate` exists. Callers then use it for every other charge. */
  readonly hasRebate?: boolean
  readonly hasCount?: boolean
  /** Whether the state is a struct instead of a string, and whether it has a migration from the string. */
  readonly struct?: "migrated" | "unmigrated"
  /** Whether the struct has a further field that counts the charges. The previous handler leaves it alone. */
  readonly numbers?: boolean
  /** The collection that is the state, instead of a string. */
  readonly ledger?: Ledger.Kind
  readonly initial?: string
  readonly isTimed?: boolean
  /** Whether `due` and `onDue` have version 2, and keep version 1. */
  readonly editsDue?: boolean
  /** Whether the service has dates, and whether it has `toDates`. */
  readonly dates?: "plain" | "converted"
  readonly id?: string
  /** The service list. `-Other` is retired. Default: `Billing`, `Other`. */
  readonly list?: ReadonlyArray<"Billing" | "Other" | "-Other" | "Unused" | "Extra">
}

export interface Client {
  readonly [name: string]: (payload?: object) => Effect.Effect<string, Replicated.RequestError>
}

const Charges = Schema.String

/** Commands and `Read` return the charges, as `key=amount` words, or as `key=number:amount` once they are counted. */
export const serviceOf = (id: string, release: Release = {}) => {
  const { hasCount, hasRebate, initial = "", isTimed, numbers, previous, price = 100, struct, tip, version } = release
  type State = string | { readonly charges: string; readonly count?: number }
  const read = (state: State) => typeof state === "string" ? state : state.charges
  const wrap = (charges: string): State => struct ? { charges, ...numbers && { count: 0 } } : charges
  const add = (state: State, key: string, amount: number, counts: boolean) => {
    const count = counts && typeof state !== "string" ? (state.count ?? 0) + 1 : undefined
    const charges = `${read(state)}${key}=${count === undefined ? "" : `${count}:`}${amount} `
    return [typeof state === "string" ? charges : { ...state, charges, ...count && { count } }, charges]
  }
  // The price is part of the source, as in a handler that someone has edited.
  const handlerOf = (amount: number, counts = false) =>
    Object.assign(
      (state: State, { key, tip = 0 }: { key: string; tip?: number }) => add(state, key, amount + tip, counts),
      { toString: () => `add ${amount} ${counts}` }
    )
  const payload = {
    key: Schema.String,
    ...tip && { tip: tip === "optional" ? Schema.optionalKey(Schema.Int) : Schema.Int }
  }
  const key = Replicated.Service()(id, {
    state: numbers
      ? Schema.Struct({ charges: Charges, count: Schema.Int })
      : struct
      ? Schema.Struct({ charges: Charges })
      : Charges,
    commands: {
      Charge: Replicated.command({ payload: payload as never, success: Charges, ...version && { version } }),
      ...hasRebate && { Rebate: Replicated.command({ payload: { key: Schema.String }, success: Charges }) }
    },
    queries: {
      Read: Replicated.query({ success: Charges }),
      Now: Replicated.query({ success: Schema.Finite }),
      ...hasCount && { Count: Replicated.query({ success: Schema.Int }) }
    }
  })
  const handlers = {
    Charge: handlerOf(price, numbers),
    Read: read,
    Now: (_state: State, _payload: unknown, _applied: number, now: number) => now,
    ...hasRebate && { Rebate: handlerOf(-10) },
    ...hasCount && { Count: (state: State) => read(state).length }
  }
  const timed = { due: () => Infinity, onDue: (state: State) => state }
  const layer = key.toLayer(wrap(initial), handlers as never, {
    ...previous && { previous: { Charge: handlerOf(previous) } },
    ...struct === "migrated" && { migrations: [Replicated.migrateFrom(Charges, wrap)] },
    ...isTimed && timed,
    ...release.editsDue && { dueVersion: 2, previousDue: timed },
    ...release.dates && { time: "date" },
    ...release.dates === "converted" && { toDates: (state: State) => state }
  } as never)
  return {
    client: Effect.contextWith((context: Context.Context<never>) =>
      Effect.succeed(context.mapUnsafe.get(id) as Client)
    ),
    layer
  }
}

export const listOf = ({ list = ["Billing", "Other"] }: Release) => list

export const idOf = (name: string, { id }: Release): string => name === "Billing" && id || `app/${name}`

export const layersOf = (release: Release) =>
  listOf(release).map((name) =>
    name === "-Other"
      ? Replicated.retired("app/Other")
      : name === "Billing" && release.ledger
      ? Ledger.layers[release.ledger]
      : serviceOf(idOf(name, release), name === "Billing" ? release : {}).layer
  )

export const nodeOf = (release: Release, hasSql: boolean, options: Raft.Options) => {
  const all = [...layersOf(release), ...hasSql ? [Sql.service()] : []]
  return Layer.fresh(RaftNode.layerSimulated(all as never as [ReturnType<typeof Sql.service>])(options))
}
