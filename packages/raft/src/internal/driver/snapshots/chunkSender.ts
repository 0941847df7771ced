/**
 * Reads snapshot chunks from disk and sends them, sequentially for each member.
 *
 * Chunks are sent in the engine's order. That includes empty chunks, which probe how much the member has received. If a
 * probe overtook other chunks, the member would report a gap. If a chunk cannot be read or sent, the chunks after it
 * are dropped and the engine is notified. The engine bounds the queue.
 *
 * The engine resends an unacknowledged chunk in every heartbeat round, and each linearizable read can start a round. A
 * member discards all chunks while it sets its state aside (`tiedState.ts`), so repeated sends of one chunk are
 * rate-limited.
 */
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import type { NodeId } from "../../../engine/data/LogPosition.ts"
import type { InstallSnapshot } from "../../../engine/data/Message.ts"
import type { Storage, StorageError } from "../../../Storage.ts"
import type { Connection } from "../../../Transport.ts"
import type { EngineClock } from "../../clocks/engineClock.ts"

/** After this many consecutive sends of one chunk, each further send waits for `resendInterval` milliseconds. */
const maxImmediateSends = 3
const resendInterval = 1000

/** The last chunk sent to a member, the number of its consecutive sends, and the time of the last send. */
interface Sent {
  readonly message: InstallSnapshot
  readonly count: number
  readonly at: number
}

export interface ChunkSender {
  readonly send: (to: NodeId, message: InstallSnapshot) => void
}

export interface Options {
  readonly clock: Pick<EngineClock, "now">
  readonly storage: Pick<Storage["Service"], "readSnapshot">
  readonly connection: Pick<Connection, "send">
  /** Whether the member must not receive this chunk now. The chunk then counts as unsent. */
  readonly isWithheld?: (to: NodeId, message: InstallSnapshot) => boolean
  readonly unsent: (to: NodeId, offset: number) => void
  /** Handles a failed read. The next read for that member waits for it. */
  readonly onUnreadable: (to: NodeId, message: InstallSnapshot) => Effect.Effect<void>
}

export const make = Effect.fnUntraced(
  function*({ clock, connection, isWithheld, onUnreadable, storage, unsent }: Options) {
    const fork = yield* FiberSet.makeRuntime<never, void, never>()
    /** The queued chunks, by member. A member has a queue while a fiber is reading chunks for it. */
    const waiting = new Map<NodeId, Array<InstallSnapshot>>()
    const lastSent = new Map<NodeId, Sent>()

    /** The earlier sends of this chunk, if no other chunk was sent to the member since. */
    const sendsOf = (to: NodeId, { offset, snapshot }: InstallSnapshot): Sent | undefined => {
      const sent = lastSent.get(to)
      return sent?.message.offset === offset && sent.message.snapshot.index === snapshot.index ? sent : undefined
    }

    const isThrottled = (to: NodeId, message: InstallSnapshot): boolean => {
      const sent = message.length > 0 ? sendsOf(to, message) : undefined
      return sent !== undefined && sent.count >= maxImmediateSends && clock.now() < sent.at + resendInterval
    }

    const canSend = (to: NodeId, message: InstallSnapshot): boolean =>
      isWithheld?.(to, message) !== true && !isThrottled(to, message)

    const read = ({ length, offset, snapshot }: InstallSnapshot): Effect.Effect<Uint8Array | undefined, StorageError> =>
      length === 0 ? Effect.succeed(undefined) : storage.readSnapshot(snapshot, offset, length)

    /** Returns whether the chunk was sent. */
    const sendOne = (to: NodeId, message: InstallSnapshot): Effect.Effect<boolean> =>
      read(message).pipe(
        Effect.map((chunk) => {
          // Check `canSend` again, because a dispute may have started during the read.
          const isSent = canSend(to, message) && connection.send(to, { message, entries: undefined, chunk })
          if (isSent && message.length > 0) {
            lastSent.set(to, { message, count: (sendsOf(to, message)?.count ?? 0) + 1, at: clock.now() })
          }
          return isSent
        }),
        Effect.catch(() => Effect.as(onUnreadable(to, message), false))
      )

    const sendAll = Effect.fnUntraced(function*(to: NodeId, queue: Array<InstallSnapshot>) {
      for (let message = queue.shift(); message !== undefined; message = queue.shift()) {
        if (canSend(to, message) && (yield* sendOne(to, message))) continue
        queue.length = 0
        if (message.length > 0) unsent(to, message.offset)
      }
    })

    const chunks: ChunkSender = {
      send: (to, message) => {
        const queue = waiting.get(to)
        if (queue !== undefined) return void queue.push(message)
        if (message.length === 0) return void connection.send(to, { message, entries: undefined })
        const newQueue = [message]
        waiting.set(to, newQueue)
        fork(Effect.ensuring(sendAll(to, newQueue), Effect.sync(() => waiting.delete(to))))
      }
    }
    return chunks
  }
)
