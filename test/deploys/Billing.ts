/** The releases of a billing application. Its state lists every charge, so a rewritten one shows. */
import * as Sql from "@effect-raft/sql"
import { type Context, Effect, Layer, Schema } from "effect"
import { type Raft, Replicated } from "effect-raft"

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
  /** Whether the state is a struct instead of a string, and whether the old state has a migration. */
  readonly struct?: "migrated" | "unmigrated"
  readonly initial?: string
  readonly isTimed?: boolean
  readonly id?: string
  /** The service list. `-Other` is retired. Default: `Billing`, `Other`. */
  readonly list?: ReadonlyArray<"Billing" | "Other" | "-Other" | "Unused" | "Extra">
}

export interface Client {
  readonly [name: string]: (payload?: object) => Effect.Effect<string, Replicated.RequestError>
}

const Charges = Schema.String

/** Commands and `Read` return the charges, as `key=amount` words. */
export const serviceOf = (id: string, release: Release = {}) => {
  const { hasCount, hasRebate, initial = "", isTimed, previous, price = 100, struct, tip, version } = release
  type State = string | { readonly charges: string }
  const read = (state: State) => typeof state === "string" ? state : state.charges
  const wrap = (charges: string): State => struct ? { charges } : charges
  const add = (state: State, key: string, amount: number) => {
    const charges = `${read(state)}${key}=${amount} `
    return [wrap(charges), charges]
  }
  // The price is part of the source, as in a handler that someone has edited.
  const handlerOf = (amount: number) =>
    Object.assign((state: State, { key, tip = 0 }: { key: string; tip?: number }) => add(state, key, amount + tip), {
      toString: () => `add ${amount}`
    })
  const payload = {
    key: Schema.String,
    ...tip && { tip: tip === "optional" ? Schema.optionalKey(Schema.Int) : Schema.Int }
  }
  const key = Replicated.Service()(id, {
    state: struct ? Schema.Struct({ charges: Charges }) : Charges,
    commands: {
      Charge: Replicated.command({ payload: payload as never, success: Charges, ...version && { version } }),
      ...hasRebate && { Rebate: Replicated.command({ payload: { key: Schema.String }, success: Charges }) }
    },
    queries: {
      Read: Replicated.query({ success: Charges }),
      ...hasCount && { Count: Replicated.query({ success: Schema.Int }) }
    }
  })
  const handlers = {
    Charge: handlerOf(price),
    Read: read,
    ...hasRebate && { Rebate: handlerOf(-10) },
    ...hasCount && { Count: (state: State) => read(state).length }
  }
  const layer = key.toLayer(wrap(initial), handlers as never, {
    ...previous && { previous: { Charge: handlerOf(previous) } },
    ...struct === "migrated" && { migrations: [Replicated.migrateFrom(Charges, wrap)] },
    ...isTimed && { due: () => Infinity, onDue: (state: State) => state }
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

export const nodeOf = (release: Release, hasSql: boolean, options: Raft.Options) => {
  const layers = listOf(release).map((name) =>
    name === "-Other"
      ? Replicated.retired("app/Other")
      : serviceOf(idOf(name, release), name === "Billing" ? release : {}).layer
  )
  const all = [...layers, ...hasSql ? [Sql.service({ file: ":memory:" })] : []]
  return Layer.fresh(Replicated.node(all as never, options) as ReturnType<typeof Sql.layer>)
}
