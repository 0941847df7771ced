/**
 * Persists a node's operator-facing data alongside its log: alarms, leader history and event history.
 *
 * The storage holds one JSON string with a section for each component.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Semaphore from "effect/Semaphore"
import * as Backoff from "../../shared/Backoff.ts"
import * as Text from "../../shared/Text.ts"
import type { Storage, StorageError } from "../../Storage.ts"

const Sections = Schema.fromJsonString(Schema.Record(Schema.String, Schema.Unknown))
const decode = Schema.decodeUnknownOption(Sections)

/** How long history writes may be deferred, in milliseconds. The delay grows while writes fail. */
const delay = { first: 1000, longest: 60_000 }

/** The storage accepts only strings smaller than this. */
const maxBytes = 256 * 1024

export interface Options {
  readonly storage: Pick<Storage["Service"], "keepAlarms">
  /** The string that the storage held at startup. */
  readonly kept: string | undefined
}

export class OperatorStore {
  private readonly storage: Options["storage"]
  // Always include `alarms` and `cleared`, because a record without them counts as corrupt.
  private sections: Readonly<Record<string, unknown>> = { alarms: [], cleared: 0 }
  /** Opening a latch requests a flush: `flushNow` immediately, and `flushLater` after `delay`. */
  private readonly flushNow = Latch.makeUnsafe()
  private readonly flushLater = Latch.makeUnsafe()
  private readonly writing = Semaphore.makeUnsafe(1)
  private isFlushed = true
  /** The number of consecutive failed writes. */
  private failures = 0
  /** Whether the store has been written since this node started. */
  private hasWritten = false
  /** Whether the stored string could not be parsed. */
  readonly isDamaged: boolean

  constructor({ kept, storage }: Options) {
    this.storage = storage
    const found = kept === undefined ? Option.none() : decode(kept)
    this.isDamaged = kept !== undefined && Option.isNone(found)
    if (Option.isSome(found)) this.sections = found.value
  }

  /** Returns the JSON value of a section. */
  read(name: string): unknown {
    return this.sections[name]
  }

  /** Sets sections to JSON values, and starts an asynchronous flush. */
  write(sections: Readonly<Record<string, unknown>>): void {
    this.add(sections)
    this.flushNow.openUnsafe()
  }

  /**
   * Like `write`, but defers the flush by up to a second. Shutdown skips the deferred flush if nothing has been flushed
   * since startup, so that a short-lived process does not wait for the disk.
   */
  writeLater(sections: Readonly<Record<string, unknown>>): void {
    this.add(sections)
    this.flushLater.openUnsafe()
  }

  private add(sections: Readonly<Record<string, unknown>>): void {
    this.sections = { ...this.sections, ...sections }
    this.isFlushed = false
  }

  /** Serializes all sections. If they exceed `maxBytes`, drops the histories. */
  private serialize(): string {
    const json = JSON.stringify(this.sections)
    const { events: _events, leaders: _leaders, ...essential } = this.sections
    return Text.encode(json).length < maxBytes ? json : JSON.stringify(essential)
  }

  private readonly store: Effect.Effect<void, StorageError> = Effect.suspend(() => {
    this.flushNow.closeUnsafe()
    this.flushLater.closeUnsafe()
    if (this.isFlushed) return Effect.void
    this.isFlushed = true
    this.hasWritten = true
    return Effect.tapError(
      Effect.map(this.storage.keepAlarms?.(this.serialize()) ?? Effect.void, () => void (this.failures = 0)),
      () =>
        Effect.sync(() => {
          this.failures++
          this.writeLater({})
        })
    )
  }).pipe((write) => this.writing.withPermit(write), Effect.uninterruptible)

  /** Writes pending changes to disk. A failed write is logged and retried later, and does not stop the node. */
  readonly flush: Effect.Effect<void> = Effect.catch(
    this.store,
    ({ message }) =>
      Effect.logWarning(
        `could not persist the alarms and the history, so they are lost if this node stops before a retry succeeds: ${message}`
      )
  )

  /** Like `flush`, but ignores errors. Used after a fatal error, which the disk may have caused. */
  readonly tryFlush: Effect.Effect<void> = Effect.ignore(this.store)

  /** Flushes writes in the background, including those made just before the node stops. */
  readonly run: Effect.Effect<never> = Effect.onInterrupt(
    Effect.forever(
      Effect.andThen(
        Effect.raceFirst(
          Effect.suspend(() => this.flushNow.await),
          Effect.andThen(
            Effect.suspend(() => this.flushLater.await),
            () => Effect.sleep(Backoff.after(delay, this.failures))
          )
        ),
        this.flush
      )
    ),
    () => this.hasWritten || this.flushNow.isOpen() ? this.flush : Effect.void
  )
}
