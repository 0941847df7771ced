/** A sole node that charges 100 plus a tax, prints its total, and stops: `Billing.ts STORAGE DIRECTORY TAX`. */
import { FileStorage } from "@effect-raft/storage"
import * as SqliteStorage from "@effect-raft/storage/SqliteStorage"
import { Effect, Layer, Logger, Schema } from "effect"
import { MemoryNetwork, Raft, Replicated } from "effect-raft"
import { join } from "node:path"

const [kind, directory = "", tax] = process.argv.slice(2)
const amount = 100 + Number(tax)

class Billing extends Replicated.Service<Billing>()("app/Billing", {
  state: Schema.Int,
  commands: { Charge: Replicated.command({ success: Schema.Int }) },
  queries: {}
}) {}

const billing = Billing.toLayer(0, { Charge: (total) => [total + amount, total + amount] })
const storage = kind === "sqlite"
  ? SqliteStorage.layer({ file: join(directory, "node.db") })
  : FileStorage.layer({ directory })
const node = billing({ id: "n1", bootstrap: { members: [{ id: "n1", address: "" }] } }).pipe(
  Layer.provide([storage, MemoryNetwork.layerTransport]),
  Layer.provide([MemoryNetwork.layer(), Logger.layer([])])
)

const charge = Effect.andThen(Raft.ready, Billing.use((client) => client.Charge()))
console.log(String(await Effect.runPromise(Effect.provide(charge, node))))
