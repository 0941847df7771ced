/**
 * What a node keeps beside its log for operators: its alarms, its leaders, and what else has happened.
 *
 * The storage keeps one text, in which each part of the node has a section. Earlier releases read the alarms there, and
 * pass over the other sections.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Semaphore from "effect/Semaphore"
import * as Text from "../../../shared/Text.ts"
import type { Storage, StorageError } from "../../../Storage.ts"

const Sections = Schema.fromJsonString(Schema.Record(Schema.String, Schema.Unknown))
const decode = Schema.decodeUnknownOption(Sections)

/** How long the history may wait for the disk, in milliseconds. */
const delay = 1000

/** A storage keeps less than this. */
const maxBytes = 256 * 1024

export interface Options {
  readonly storage: Pick<Storage["Service"], "keepAlarms">
  /** What the storage has kept. */
  readonly kept: string | undefined
}

export class OperatorStore {
  private readonly storage: Options["storage"]
  // Earlier releases take a text without these two for damaged.
  private sections: Readonly<Record<string, unknown>> = { alarms: [], cleared: 0 }
  /** Open while something has to come to the disk: now, or within `delay`. */
  private readonly news = Latch.makeUnsafe()
  private readonly later = Latch.makeUnsafe()
  private readonly writing = Semaphore.makeUnsafe(1)
  private isKept = true
  /** Whether the disk has heard of this life of the node. */
  private isBegun = false
  /** Whether there was a text that could not be read. */
  readonly isDamaged: boolean

  constructor({ kept, storage }: Options) {
    this.storage = storage
    const found = kept === undefined ? Option.none() : decode(kept)
    this.isDamaged = kept !== undefined && Option.isNone(found)
    if (Option.isSome(found)) this.sections = found.value
  }

  /** Returns what was kept under this name, as JSON. */
  read(name: string): unknown {
    return this.sections[name]
  }

  /** Puts JSON into a section. It is on the disk soon after. */
  write(sections: Readonly<Record<string, unknown>>): void {
    this.add(sections)
    this.news.openUnsafe()
  }

  /**
   * The same for what may wait a second. A program that runs for a shorter time writes nothing for it, and need not
   * wait for its disk when it ends.
   */
  writeLater(sections: Readonly<Record<string, unknown>>): void {
    this.add(sections)
    this.later.openUnsafe()
  }

  private add(sections: Readonly<Record<string, unknown>>): void {
    this.sections = { ...this.sections, ...sections }
    this.isKept = false
  }

  /** What does not fit is given up, and the alarms count more than the history. */
  private text(): string {
    const text = JSON.stringify(this.sections)
    const { alarms, cleared } = this.sections
    return Text.encode(text).length < maxBytes ? text : JSON.stringify({ alarms, cleared })
  }

  private readonly store: Effect.Effect<void, StorageError> = Effect.suspend(() => {
    this.news.closeUnsafe()
    this.later.closeUnsafe()
    if (this.isKept) return Effect.void
    this.isKept = true
    this.isBegun = true
    return this.storage.keepAlarms?.(this.text()) ?? Effect.void
  }).pipe((write) => this.writing.withPermit(write), Effect.uninterruptible)

  /** Writes to the disk what has changed. An error is logged, and does not stop the node. */
  readonly keep: Effect.Effect<void> = Effect.catch(
    this.store,
    ({ message }) =>
      Effect.logWarning(`the alarms and the history are not on the disk, and end with this node: ${message}`)
  )

  /** The same for a node that has stopped itself. Its disk may be the reason. */
  readonly tryToKeep: Effect.Effect<void> = Effect.ignore(this.store)

  /** Keeps all that is written, also what is written just before the node stops. */
  readonly run: Effect.Effect<never> = Effect.onInterrupt(
    Effect.forever(
      Effect.andThen(
        Effect.raceFirst(
          Effect.suspend(() => this.news.await),
          Effect.andThen(Effect.suspend(() => this.later.await), Effect.sleep(delay))
        ),
        this.keep
      )
    ),
    () => this.isBegun || this.news.isOpen() ? this.keep : Effect.void
  )
}
