/**
 * Rejects a log whose commands all belong to another kind of service, as when a node with typed services opens the log
 * of a SQL node. Without this check, the node would skip those commands and append its own. Neither kind of service
 * could then run alone on the mixed log.
 *
 * A log with a snapshot needs no check: a node that cannot restore the snapshot applies nothing.
 */
import * as Effect from "effect/Effect"
import * as Entries from "../../Entries.ts"
import * as StorageWrapper from "../../shared/StorageWrapper.ts"
import { Foreign, type Loaded, type Storage, StorageError } from "../../Storage.ts"
import * as Deduplicate from "../commands/sessions/deduplicate.ts"
import { withRetries } from "../primitives/readRetries.ts"

type Service = Storage["Service"]

/** Whether a command is for a service of this node. */
export type IsOwn = (command: Uint8Array) => boolean

/** The maximum bytes of entries read in one call. The first command usually ends the check. */
const maxReadBytes = 64 * 1024

const check = Effect.fnUntraced(function*(storage: Service, { log, snapshot }: Loaded, isOwn: IsOwn) {
  if ((snapshot?.index ?? 0) > 0) return
  let hasForeign = false
  for (let next = log.boundary.index + 1; next <= log.last;) {
    const entries = yield* withRetries("the log", () => storage.read(next, log.last, maxReadBytes), () => true)
    // Ignore empty commands, because a witness stores commands without their bytes.
    const commands = Deduplicate.peek(entries).filter(({ length }) => length > 0)
    if (commands.some(isOwn)) return
    hasForeign ||= commands.length > 0
    next = Entries.last(entries) + 1
  }
  if (!hasForeign) return
  const expected =
    "the services of this node. List the previous service too, or start a new cluster with empty directories"
  return yield* new StorageError({
    reason: new Foreign({ path: "the log", found: "another kind of service", expected })
  })
})

/** Wraps a storage, so that opening it fails if the log has commands and none of them is for this node's services. */
export const guard = (storage: Service, isOwn: IsOwn): Service =>
  StorageWrapper.withOpen(
    storage,
    (identity) => Effect.tap(storage.open(identity), (loaded) => check(storage, loaded, isOwn))
  )
