/** A replicated audit log. It is a `Part`: a state machine that shares a node with other services. */
import { Part, type Replicated } from "effect-raft"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { machineOf } from "./AuditFile.ts"

export class AuditLog extends Context.Service<AuditLog, {
  /** Appends a record, and returns its number. */
  readonly append: (text: string) => Effect.Effect<number, Replicated.RequestError>
  /** Counts the records that contain `search`. */
  readonly count: (search: string) => Effect.Effect<number, Replicated.RequestError>
}>()("example/AuditLog") {}

/** The same client works on a member and in a remote process. */
const clientOf = ({ propose, read }: Part.Access) =>
  AuditLog.of({
    append: (text) => Effect.map(propose(Buffer.from(text)), Number),
    count: (search) => Effect.map(read(search), Number)
  })

const maxRecordBytes = 4096

const served: Part.Served = {
  checkCommand: ({ length }) => {
    if (length > maxRecordBytes) throw new RangeError(`a record has at most ${maxRecordBytes} bytes`)
  },
  checkQuery: (search) => {
    if (typeof search !== "string") throw new TypeError("a query is a string")
  }
}

/** The member side of the part. Pass it to `RaftNode.serve`. */
export const part = (file: string) =>
  Part.make({
    id: AuditLog.key,
    provides: AuditLog,
    open: Effect.sync(() => ({
      machine: machineOf(file),
      connect: (access) => Effect.succeed({ client: clientOf(access), served })
    }))
  })

/** The client side of the part. Pass it to `Replicated.client`. */
export const Remote = Part.remote<"example/AuditLog/Remote">(AuditLog.key)

export const layerClient = Layer.effect(AuditLog, Effect.map(Remote, clientOf))
