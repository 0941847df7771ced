/**
 * Responds to a damaged database file: one that is corrupt, or that another process has changed.
 *
 * The node serves nothing from the file, raises an alarm, sets the file aside and rebuilds it from another member. A
 * node without other members stops instead, because it can rebuild the file from its own snapshot and log only at
 * startup.
 *
 * If a statement's error suggests corruption, the integrity check must first confirm the corruption. Otherwise a
 * misleading error could take healthy members out of service. If a log entry fails here but other members have applied
 * it, that also confirms corruption.
 */
import { CommandUnsupported, type FileControl, type RepairControl, type StateMachine } from "effect-raft/StateMachine"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { identity } from "effect/Function"
import * as Latch from "effect/Latch"
import type { Scope } from "effect/Scope"
import { diskUsage, lackOfSpace } from "../../sqlite/files/diskUsage.ts"
import { type Damage, type Files, hasStamp, type Stamp } from "../../sqlite/files/fileGuard.ts"
import { listSetAside } from "../../sqlite/files/setAside.ts"
import type { View } from "../../statements/backend.ts"
import { StatementStopped } from "../../statements/statementTimeout.ts"
import { awaitsRestore } from "../../workers/awaitsRestore.ts"
import type { Writer } from "../../workers/writer.ts"
import { ExternalWrites } from "../divergence/externalWrites.ts"
import type { Exclusively } from "./exclusiveAccess.ts"
import { logSetAside } from "./logSetAside.ts"

export interface Options {
  /** The database's path, without symbolic links. */
  readonly file: string
  readonly writer: Pick<Writer, "applied" | "call" | "damage" | "diskId" | "onResponse" | "pipeline" | "whyBlocked">
  readonly stuck?: Pick<Writer["stuck"], "retryAsLocal" | "suspended">
  /** Runs the integrity check, and returns its finding. */
  readonly check: Effect.Effect<string | undefined>
  readonly exclusively?: Exclusively
  /** Called when the node itself has replaced the file. */
  readonly onReplaced: () => void
  /** Called once per `pollInterval`. */
  readonly onPoll: () => void
}

/** The interval at which the files and the free space are checked, in milliseconds. */
const pollInterval = 1000

/** A poll verifies at most this many bytes at the end of the WAL, because commands wait meanwhile. */
const maxPolledBytes = 8 * 1024 * 1024

/** The delay after an integrity check that has found nothing, in milliseconds. */
const checkInterval = 60_000

interface Found {
  readonly kind: Damage
  readonly message: string
  isSetAside: boolean
}

export class FileHealth {
  readonly #options: Options
  readonly #isSuspect = Latch.makeUnsafe()
  readonly #hasReports = Latch.makeUnsafe()
  /** The alarms that are not raised yet. */
  readonly #reports: Array<string> = []
  /** The detected damage. Cleared once a restore has replaced the file. */
  #found: Found | undefined
  #damages = 0
  #replacements = 0
  /** The file metadata at the writer's last successful check. */
  #confirmed: Stamp | undefined
  #repair: RepairControl | undefined
  #isAlone: FileControl["isAlone"] | undefined
  /** The index of the suspended entry, if the last poll showed that other members had advanced past it. */
  #passed: number | undefined
  /** The disk usage at the last poll, in bytes. */
  diskBytes: number
  readonly externalWrites = new ExternalWrites(() => this.#options.writer.applied)

  constructor(options: Options) {
    this.#options = options
    this.diskBytes = diskUsage(options.file)
    options.writer.onResponse = (response) => {
      if ("value" in response && response.hasExternalWrite === true) this.externalWrites.onDetected()
      if ("value" in response) this.#onStamp(response.stamp)
      else if (response.damage !== undefined) this.#onDamage(response.damage, response.thrown)
      else if (response.mayBeCorrupt === true) this.#isSuspect.openUnsafe()
    }
  }

  get file(): string {
    return this.#options.file
  }

  /**
   * Returns a callback that reports the current file as corrupt. The callback does nothing once the file is replaced.
   */
  corruptionReporter(): (finding: string) => void {
    const replacements = this.#replacements
    return (finding) => {
      if (replacements === this.#replacements) this.#onDamage("corrupt", finding)
    }
  }

  /** Starts an integrity check in the background. */
  requestCheck(): void {
    this.#isSuspect.openUnsafe()
  }

  /** Starts an integrity check after any node-local failure of a read, because corruption can cause any error. */
  readonly onFailure = (cause: Cause.Cause<unknown>): void => {
    if (Cause.hasDies(cause) && !(Cause.squash(cause) instanceof StatementStopped)) this.#isSuspect.openUnsafe()
  }

  /** Raises an alarm for a corrupt file that was set aside at startup. */
  readonly onCorruptAtStart = (): void => this.#report(`${this.#options.file} was corrupt when the node started`)

  /** Whether the files are undamaged, and unchanged since the writer has last checked them. */
  isConfirmed(files: Files): boolean {
    const stamp = this.#confirmed
    return this.#found === undefined && stamp !== undefined && hasStamp(this.#options.file, stamp, files)
  }

  /** Returns a read's result only if the file is undamaged afterwards. Repeats a read that overlapped a replacement. */
  guard<A, E, R>(read: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    return Effect.suspend(() => {
      if (this.#found !== undefined) return this.#reject(this.#found)
      const damages = this.#damages
      const replacements = this.#replacements
      return Effect.flatMap(
        this.#observe(read),
        (exit) => replacements === this.#replacements && damages === this.#damages ? exit : this.guard(read)
      )
    })
  }

  /** Like `guard`, for a view. If the node itself replaces the file, an open view keeps reading the old file. */
  guardView(open: Effect.Effect<View, never, Scope>): Effect.Effect<View, never, Scope> {
    return Effect.map(this.guard(open), ({ chunk, read }) => {
      const damages = this.#damages
      const guard = <A, E>(effect: Effect.Effect<A, E>) =>
        Effect.flatMap(
          this.#observe(effect),
          (exit) =>
            damages === this.#damages ? exit : Effect.die(new Error("the read view ended because its file was damaged"))
        )
      return { read: (request) => guard(read(request)), chunk: (request, number) => guard(chunk(request, number)) }
    })
  }

  /** Adds the monitoring and the repair to a state machine that has `repair`. */
  extend(machine: StateMachine["Service"]): StateMachine["Service"] {
    const { file, writer } = this.#options
    const { discard = Effect.void, attach, onRebuilt } = machine.repair ?? {}
    const orBlocked = <A>(otherwise: () => Effect.Effect<A>) =>
      this.#found === undefined ? otherwise() : this.#block(this.#found)
    /** The damage that the next restore repairs. Damage that is found during a restore needs another restore. */
    let discarded: Found | undefined
    const discardDamaged = Effect.suspend(() => {
      discarded = this.#found
      return this.#setAside
    })
    const onRestored = () => {
      if (this.#found === discarded) this.#found = writer.damage = undefined
    }
    return {
      ...machine,
      apply: (commands) =>
        orBlocked(() => Effect.catchDefect(machine.apply(commands), (defect) => orBlocked(() => Effect.die(defect)))),
      keep: () => this.#found === undefined ? machine.keep?.() : undefined,
      snapshot: Effect.suspend(() => this.#found === undefined ? machine.snapshot : this.#reject(this.#found)),
      restore: (snapshot) => Effect.map(Effect.andThen(discardDamaged, machine.restore(snapshot)), onRestored),
      repair: {
        discard: Effect.suspend(() => this.#found === undefined ? discard : discardDamaged),
        // Clear the damage here too. A rebuild skips `restore` if the snapshot's database has applied no commands.
        onRebuilt: () => {
          onRestored()
          onRebuilt?.()
        },
        attach: (control) => {
          this.#repair = control
          attach?.(control)
        }
      },
      files: {
        paths: [file],
        setAside: () => listSetAside(file),
        size: () => this.diskBytes,
        // A sole member has no rows to compare with, and no other member could supply the backup.
        whyUnconfirmed: (index) => this.#isAlone?.() === true ? undefined : this.externalWrites.whyUnconfirmed(index),
        watch: (control) => this.#watch(control)
      }
    }
  }

  #onStamp(stamp: Stamp | undefined): void {
    if (stamp === undefined) return
    const isReplaced = stamp.identity !== this.#confirmed?.identity
    this.#confirmed = stamp
    if (!isReplaced) return
    this.#replacements++
    this.#options.onReplaced()
  }

  #onDamage(kind: Damage, detail: string): void {
    if (this.#found !== undefined) return
    const message = kind === "corrupt" ? `${this.#options.file} is corrupt (${detail})` : detail
    this.#found = { kind, message, isSetAside: false }
    this.#options.writer.damage = message
    this.#damages++
    this.#report(message)
  }

  #report(message: string): void {
    this.#reports.push(`${message}. The node sets the file aside and rebuilds it. Check this disk and what uses it`)
    this.#hasReports.openUnsafe()
  }

  /**
   * Replies with `CommandUnsupported`, which pauses the apply loop until the restore. A sole member waits for `#watch`
   * to stop it instead, because that reply would stop it before the file is set aside.
   */
  #block(found: Found): Effect.Effect<ReadonlyArray<CommandUnsupported>> {
    return this.#isAlone?.() === true
      ? Effect.flatMap(Effect.sleep(pollInterval), () => this.#block(found))
      : Effect.succeed([new CommandUnsupported({ detail: found.message })])
  }

  #reject({ message }: Found): Effect.Effect<never> {
    return Effect.die(new Error(message))
  }

  /** Runs a read, and then verifies the file. */
  #observe<A, E, R>(read: Effect.Effect<A, E, R>): Effect.Effect<Exit.Exit<A, E>, never, R> {
    return Effect.flatMap(Effect.exit(read), (exit) => {
      if (Exit.isFailure(exit)) this.onFailure(exit.cause)
      return Effect.as(this.#verify, exit)
    })
  }

  /**
   * Dies if the file is damaged. If the file's stamp has changed, waits for the writer to check the file. That wait
   * dies if the writer is stuck.
   */
  readonly #verify: Effect.Effect<void> = Effect.suspend(() => {
    if (this.#found !== undefined) return this.#reject(this.#found)
    if (this.isConfirmed("all")) return Effect.void
    const { writer } = this.#options
    const dieIfStuck = Effect.withFiber((fiber) => {
      const reason = writer.whyBlocked(fiber)
      return reason === undefined ? Effect.void : Effect.die(new Error(reason))
    })
    return Effect.raceFirst(writer.call("checkFile"), Effect.forever(Effect.delay(dieIfStuck, pollInterval)))
  })

  /**
   * Verifies the WAL, because an idle node runs no checkpoint that would find damage. This call also detects external
   * writes, and bounds how long the apply pipeline buffers a command.
   */
  readonly #pollWal: Effect.Effect<void> = Effect.suspend(() =>
    this.#found === undefined ? this.#options.writer.call("pollWal", maxPolledBytes) : Effect.void
  )

  readonly #setAside: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    const found = this.#found
    const { exclusively = identity, writer } = this.#options
    if (found === undefined || found.isSetAside) return
    found.isSetAside = true
    const moved = yield* exclusively(writer.call("discardDamaged", found.kind, writer.diskId))
    writer.pipeline.reset()
    const reason = found.kind === "corrupt" ? "it is corrupt" : "another process has changed it"
    for (const { category, path } of moved) yield* logSetAside(path, category, reason)
  })

  /**
   * Treats a suspended entry's `SQLITE_CORRUPT` as a fault of this node's file once other members have passed that
   * entry. Waits one more poll interval first, because the others may have passed it through a skip command.
   */
  readonly #pollSuspended: Effect.Effect<void> = Effect.sync(() => {
    const { stuck } = this.#options
    const before = this.#passed
    const index = stuck?.suspended
    this.#passed = index !== undefined && this.#repair?.pollPeers?.(index) === true ? index : undefined
    if (before !== undefined && before === this.#passed) stuck?.retryAsLocal()
  })

  /**
   * Stops the node if a pipelined batch has failed, as on a full disk, and no restore will repair that. The next
   * command would stop it too, but may never come, because the failed writer rejects every transaction and trial.
   */
  readonly #stopIfFailed: Effect.Effect<void> = Effect.suspend(() => {
    const { failure } = this.#options.writer.pipeline
    const isFatal = failure !== undefined && failure !== awaitsRestore && this.#found === undefined
    return isFatal ? Effect.die(new Error(failure)) : Effect.void
  })

  #watch({ isAlone, raise }: FileControl): Effect.Effect<never> {
    const { check, file, onPoll } = this.#options
    this.#isAlone = isAlone
    const respond = Effect.gen({ self: this }, function*() {
      yield* this.#hasReports.await
      this.#hasReports.closeUnsafe()
      for (const message of this.#reports.splice(0)) yield* raise("disk", file, message)
      yield* this.#setAside
      if (this.#found === undefined) return
      const { message } = this.#found
      if (this.#repair !== undefined && !isAlone()) return this.#repair.rebuild(message)
      return yield* Effect.die(
        new Error(`${message}. Restart the node: it rebuilds the file from its snapshot and log`)
      )
    })
    const confirm = Effect.gen({ self: this }, function*() {
      yield* this.#isSuspect.await
      if (this.#found !== undefined) return yield* Effect.asVoid(this.#isSuspect.close)
      const onCorrupt = this.corruptionReporter()
      const finding = yield* check
      // Clear the flag before the delay, so that an error during the delay causes another check.
      this.#isSuspect.closeUnsafe()
      if (finding === undefined) yield* Effect.sleep(checkInterval)
      else onCorrupt(finding)
    }).pipe(Effect.catchDefect(() => Effect.sleep(checkInterval)))
    const pollSpace = Effect.suspend(() => {
      onPoll()
      this.diskBytes = diskUsage(file)
      // Repeat the request to rebuild, because the node ignores it while finishing an earlier rebuild.
      if (this.#found !== undefined) this.#hasReports.openUnsafe()
      const message = lackOfSpace(file)
      return message === undefined ? Effect.void : raise("room", file, message)
    })
    // The polls that call the writer have their own timer, because they wait behind a stuck entry.
    const polls = [[this.#verify, this.#pollWal], [this.#pollSuspended, pollSpace]].map((group) =>
      Effect.delay(Effect.forEach(group, (poll) => Effect.ignoreCause(poll), { discard: true }), pollInterval)
    )
    return [confirm, Effect.delay(this.#stopIfFailed, pollInterval), ...polls].reduce<Effect.Effect<never>>(
      (others, task) => Effect.raceFirst(others, Effect.forever(task)),
      Effect.forever(respond)
    )
  }
}
