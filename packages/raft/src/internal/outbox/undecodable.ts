/** Decodes the runs of a reply separately, so that an item of a newer version fails alone on a remote worker. */
import * as Schema from "effect/Schema"
import { messageOf } from "../reporting/defects.ts"

/** Takes the place of the item in a run. */
export class Undecodable extends Error {
  override readonly name = "Undecodable"
}

interface Reply {
  readonly runs: ReadonlyArray<object>
}

/** `envelope` is the reply's schema for any item, and `decode` is the decoder for the worker's own items. */
export const decodeEach = (envelope: Schema.Codec<Reply, unknown>) => {
  const open = Schema.decodeUnknownSync(envelope)
  return (decode: (json: unknown) => unknown) => (json: unknown): unknown => {
    try {
      return decode(json)
    } catch {
      const reply = open(json)
      const runs = reply.runs.flatMap((run) => {
        try {
          // The cast is safe: `decode` has checked the reply.
          return (decode({ ...reply, runs: [run] }) as Reply).runs
        } catch (error) {
          return { ...run, item: new Undecodable(`this version cannot decode it: ${messageOf(error)}`) }
        }
      })
      return { ...reply, runs }
    }
  }
}
