/** Tries the seal on whichever runtime loads this file. It imports only installed packages, and no module of Node. */
import { Effect, Layer, Logger, Schema } from "effect"
import { MemoryNetwork, MemoryStorage, Replicated } from "effect-raft"

/** Runtimes without `Temporal` read `Date` instead. */
const temporalNow = (): number => Reflect.get(globalThis, "Temporal")?.Now.instant().epochMilliseconds ?? Date.now()

class Events extends Replicated.Service<Events>()("app/Events", {
  state: Schema.Array(Schema.Struct({ at: Schema.Date, n: Schema.Finite })),
  commands: {
    Add: Replicated.command({ success: Schema.Boolean }),
    Draw: Replicated.command({}),
    Push: Replicated.command({}),
    Postpone: Replicated.command({})
  },
  queries: { Count: Replicated.query({ success: Schema.Int }) }
}) {
  static readonly layer = Events.toLayer(
    [],
    {
      Add: (all, _, __, now) => [[...all, { at: new Date(), n: 0 }], now === Date.now() && now === temporalNow()],
      Draw: (all) => [[...all, { at: new Date(), n: Math.random() }], undefined],
      Push: (all) => [(Reflect.apply(Array.prototype.push, all, [all[0]]), all), undefined],
      Postpone: (all) => [(all[0]?.at.setFullYear(2100), all), undefined],
      Count: (all) => all.length
    },
    { time: "date" }
  )
}

const node = Events.layer({ id: "n1", bootstrap: { members: [{ id: "n1", address: "n1" }] } }).pipe(
  Layer.provide([MemoryStorage.layer, MemoryNetwork.layerTransport]),
  Layer.provide(MemoryNetwork.layer())
)

export const expected = "true,is not deterministic,changes its state in place,changes its state in place,1,true"

export const run = (): Promise<string> =>
  Effect.gen(function*() {
    const { now } = Date
    const Real = Date
    const events = yield* Events
    const hasEntryDate = yield* events.Add()
    const exits = yield* Effect.forEach([events.Draw(), events.Push(), events.Postpone()], Effect.exit)
    const causes = exits.map((exit) =>
      /is not deterministic|changes its state in place/.exec(String(exit))?.[0] ?? exit
    )
    return [hasEntryDate, ...causes, yield* events.Count(), Date === Real && Date.now === now].join()
  }).pipe(Effect.provide(Layer.provide(node, Logger.layer([]))), Effect.runPromise)
