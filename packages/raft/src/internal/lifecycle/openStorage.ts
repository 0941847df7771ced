/**
 * Opens the storage of a node, also right after another start.
 *
 * A program that is reloaded while somebody works on it, and some service managers, start a node while the one before
 * still hands over. That one has its storage for a second as a rule, so the new one waits. A storage that stays in use
 * is a mistake.
 */
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import type { Identity, Loaded, Storage, StorageError } from "../../Storage.ts"

/** How long the node waits, and how often it tries, in milliseconds. */
const patience = { duration: 5000, interval: 100 }

const isLocked = ({ reason }: StorageError): boolean => reason._tag === "Locked"

export const open = (
  storage: Pick<Storage["Service"], "open">,
  identity: Identity
): Effect.Effect<Loaded, StorageError> =>
  storage.open(identity).pipe(
    Effect.tapError((error) =>
      isLocked(error)
        ? Effect.logInfo(`${error.message}. ${identity.node} waits for up to ${patience.duration} ms`)
        : Effect.void
    ),
    Effect.catchIf(isLocked, () =>
      Effect.retry(storage.open(identity), {
        while: isLocked,
        schedule: Schedule.upTo(Schedule.spaced(patience.interval), { duration: patience.duration })
      }))
  )
