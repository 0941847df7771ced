/**
 * Opens a node's storage, retrying while it is locked.
 *
 * Hot reloading and some service managers start a node while its previous instance is still shutting down. That
 * instance usually holds the lock for about a second, so the new node waits. A storage that stays locked is an error.
 */
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import type { Identity, Loaded, Storage, StorageError } from "../../Storage.ts"

/** The total retry duration and the retry interval, in milliseconds. */
const lockRetry = { duration: 5000, interval: 100 }

const isLocked = ({ reason }: StorageError): boolean => reason._tag === "Locked"

export const open = (
  storage: Pick<Storage["Service"], "open">,
  identity: Identity
): Effect.Effect<Loaded, StorageError> =>
  storage.open(identity).pipe(
    Effect.tapError((error) =>
      isLocked(error)
        ? Effect.logInfo(`${error.message}. ${identity.node} will retry for up to ${lockRetry.duration} ms`)
        : Effect.void
    ),
    Effect.catchIf(isLocked, () =>
      Effect.retry(storage.open(identity), {
        while: isLocked,
        schedule: Schedule.upTo(Schedule.spaced(lockRetry.interval), { duration: lockRetry.duration })
      })),
    Effect.tapError(({ reason }) =>
      reason._tag === "Corrupt"
        ? Effect.logError(
          `the storage of ${identity.node} is corrupt. Run \`effect-raft doctor\` on it for the recovery steps`
        )
        : Effect.void
    )
  )
