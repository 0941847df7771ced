/**
 * A service that records the numbers applied for each client, and its client layers. `NextCounts`, the next version of
 * the service, adds a field and a command.
 *
 * This file also runs against released versions of effect-raft: see `faults.compat.test.ts`. It imports individual
 * modules, which halves the startup time.
 */
import * as TcpTransport from "@effect-raft/transport/TcpTransport"
import * as Replicated from "effect-raft/Replicated"
import type * as Context from "effect/Context"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"

export const State = Schema.Record(Schema.String, Schema.Array(Schema.Int))
type State = typeof State.Type

const payload = { client: Schema.String, number: Schema.Int }
const queries = { All: Replicated.query({ success: State }) }

const add = (state: State, client: string, numbers: ReadonlyArray<number>): readonly [State, number] => {
  const applied = [...state[client] ?? [], ...numbers]
  return [{ ...state, [client]: applied }, applied.length]
}

export class Counts extends Replicated.Service<Counts>()("test/Counts", {
  state: State,
  commands: { Add: Replicated.command({ payload, success: Schema.Int }) },
  queries
}) {
  static readonly layer = Counts.toLayer(
    {},
    { Add: (state, { client, number }) => add(state, client, [number]), All: (state) => state }
  )
}

export class NextCounts extends Replicated.Service<NextCounts>()("test/Counts", {
  state: State,
  commands: {
    Add: Replicated.command({
      payload: { ...payload, isDouble: Schema.optionalKey(Schema.Boolean) },
      success: Schema.Int
    }),
    AddTwice: Replicated.command({ payload, success: Schema.Int })
  },
  queries
}) {
  static readonly layer = NextCounts.toLayer(
    {},
    {
      Add: (state, { client, isDouble = false, number }) => add(state, client, isDouble ? [number, number] : [number]),
      AddTwice: (state, { client, number }) => add(state, client, [number, number]),
      All: (state) => state
    }
  )
}

/** The addresses of a node. */
interface NodeAddress {
  readonly id: string
  readonly http: string
  readonly raft: string
}

type Services = ReadonlyArray<Context.Key<unknown, unknown>>

/** The remote client layers, over TCP and over HTTP. */
export const clients = {
  client: <const S extends Services>(services: S, nodes: ReadonlyArray<NodeAddress>) =>
    Replicated.client(services, {
      cluster: "counts",
      members: nodes.map(({ id, raft }) => ({ id, address: raft }))
    }).pipe(Layer.provide(TcpTransport.layerClient())),
  clientHttp: <const S extends Services>(services: S, nodes: ReadonlyArray<NodeAddress>) =>
    Replicated.clientHttp(services, { urls: nodes.map(({ http }) => `http://${http}/clients`) })
}
