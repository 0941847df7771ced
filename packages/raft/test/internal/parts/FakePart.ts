/**
 * A small part for tests: a list of strings on a fake disk, which outlives its node.
 *
 * A command appends itself and returns the length of the list. Some commands do more: `slow N` takes N milliseconds,
 * `throw` fails, `crash` dies, `interrupt` interrupts itself,
 * `hang` waits until it is skipped, and `new` needs a disk with `isUpgraded`.
 */
import { Context, Deferred, Effect, Stream } from "effect"
import type { LogPosition } from "effect-raft/engine"
import * as Part from "effect-raft/Part"
import * as Text from "effect-raft/shared/Text"
import {
  type Command,
  CommandFailed,
  CommandUnsupported,
  type RepairControl,
  type SlowEntry
} from "effect-raft/StateMachine"

export class Words extends Context.Service<Words, Part.Access>()("test/Words") {}
export class Names extends Context.Service<Names, Part.Access>()("test/Names") {}

interface Content {
  position: LogPosition.LogPosition
  items: Array<string>
  /** The first item at the last `verify`. */
  verified?: string | undefined
}

export class FakeDisk {
  log: number | undefined
  content: Content = { position: { term: 0, index: 0 }, items: [] }
  isDiscarded = false
  isUpgraded = false
  /** Milliseconds that each batch, snapshot, discard, restore and `verify` take. */
  delay = 0
  snapshotDelay = 0
  discardDelay = 0
  restoreDelay = 0
  verifyDelay = 0
  plan: "run" | "skip" | "wait" = "run"
  /** What the node has done. */
  readonly batches: Array<number> = []
  /** The capabilities, with the number of items at the time. */
  readonly agreements: Array<readonly [ReadonlyArray<string>, number]> = []
  control: RepairControl | undefined
  access: Part.Access | undefined
  onDiscard: (() => void) | undefined
  onVerify: (() => void) | undefined
  reads = 0
  restores = 0
  resets = 0
  discards = 0
  openSnapshots = 0

  clear(): void {
    this.content = { position: { term: 0, index: 0 }, items: [] }
    this.isDiscarded = false
  }
}

/** The first byte of the commands and snapshots of an unprefixed part. */
const mark = "#"

export interface Options extends Partial<Pick<Part.Machine, "abilities" | "checkFor" | "files">> {
  readonly isUnprefixed?: boolean
  readonly isVolatile?: boolean
  /** Omits `stuck`, like most parts. */
  readonly cannotSkip?: boolean
  /** Omits `keep`. */
  readonly cannotCompare?: boolean
  /** Like a sampled hash, `keep` covers the first item only after a `verify`. */
  readonly isSampled?: boolean
  readonly served?: Part.Served
  readonly onRequest?: Part.Connected<unknown>["onRequest"]
}

const applierOf = (disk: FakeDisk): Pick<Part.Machine, "apply" | "stuck"> => {
  let hanging: { readonly entry: SlowEntry; readonly skipped: Deferred.Deferred<void> } | undefined
  const applyOne = Effect.fnUntraced(function*({ payload, position }: Command) {
    const text = Text.decode(payload).replace(mark, "")
    const [word, argument] = text.split(" ")
    if (word === "crash") return yield* Effect.die(new Error("the disk is on fire"))
    if (word === "interrupt") return yield* Effect.interrupt
    if (word === "new" && !disk.isUpgraded) return new CommandUnsupported({ detail: "upgrade the part" })
    if (word === "slow") yield* Effect.sleep(Number(argument))
    if (word === "verify" && disk.verifyDelay > 0) yield* Effect.sleep(disk.verifyDelay)
    if (word === "hang") {
      hanging = { entry: { position, description: "a hang", isStuck: true }, skipped: Deferred.makeUnsafe() }
      yield* Deferred.await(hanging.skipped)
      hanging = undefined
    }
    disk.content.position = position
    if (word === "throw") return new CommandFailed({ command: "throw", defect: new Error("it threw") })
    if (word === "verify") {
      disk.content.verified = disk.content.items[0]
      disk.onVerify?.()
    }
    return word === "verify" || word === "hang" || word === "skip" ? 0 : disk.content.items.push(text)
  })
  return {
    apply: Effect.fnUntraced(function*(commands) {
      disk.batches.push(commands.length)
      if (disk.delay > 0) yield* Effect.sleep(disk.delay)
      const replies: Array<unknown> = []
      for (const command of commands) {
        if (!(replies.at(-1) instanceof CommandUnsupported)) replies.push(yield* applyOne(command))
      }
      return replies
    }),
    stuck: {
      current: () => hanging?.entry,
      skipCommand: ({ index }) => Text.encode(`${mark}skip ${index}`),
      lookAhead: (payload) => {
        const isSkip = Text.decode(payload) === `${mark}skip ${hanging?.entry.position.index}`
        if (isSkip && hanging !== undefined) Deferred.doneUnsafe(hanging.skipped, Effect.void)
      }
    }
  }
}

const diskOf = (disk: FakeDisk): Part.Disk => ({
  bind: ({ id }) =>
    Effect.sync(() => {
      if (disk.log !== id || disk.isDiscarded) disk.clear()
      disk.log = id
    }),
  position: Effect.sync(() => disk.content.position),
  reset: Effect.sync(() => {
    disk.resets++
    disk.clear()
  })
})

const after = <A, E>(millis: () => number, effect: Effect.Effect<A, E>) =>
  Effect.suspend(() => millis() > 0 ? Effect.delay(effect, millis()) : effect)

export const machineOf = (
  disk: FakeDisk,
  { abilities, cannotCompare, cannotSkip, checkFor, files, isSampled, isVolatile }: Options = {}
): Part.Machine => ({
  ...applierOf(disk),
  ...cannotSkip === true && { stuck: undefined },
  abilities,
  checkFor,
  files,
  disk: isVolatile === true ? undefined : diskOf(disk),
  agree: (agreed) => Effect.sync(() => void disk.agreements.push([agreed, disk.content.items.length])),
  read: () => Effect.sync(() => (disk.reads++, [...disk.content.items])),
  snapshot: Effect.sync(() => {
    const bytes = Text.encode(mark + JSON.stringify(disk.content))
    // Like a database, it holds a resource from now on, and sends a keepalive before its bytes.
    disk.openSnapshots++
    const later = Stream.fromEffect(Effect.delay(Effect.succeed(bytes), disk.snapshotDelay))
    return Stream.ensuring(Stream.concat(Stream.make(new Uint8Array()), later), Effect.sync(() => disk.openSnapshots--))
  }),
  restore: (snapshot) =>
    Effect.map(after(() => disk.restoreDelay, Stream.mkString(Stream.decodeText(snapshot))), (text) => {
      disk.restores++
      disk.content = JSON.parse(text.slice(mark.length))
      disk.isDiscarded = false
    }),
  keep: cannotCompare === true ? undefined : () => {
    const { items, verified } = disk.content
    const bytes = Text.encode((isSampled === true ? [verified, ...items.slice(1)] : items).join())
    return { form: "list", bytes: () => [bytes] }
  },
  repair: {
    verify: isSampled === true
      ? Effect.suspend(() => Effect.isSuccess(disk.access!.propose(`${mark}verify`)))
      : undefined,
    planVerify: Effect.sync(() => disk.plan),
    attach: (control) => void (disk.control = control),
    discard: Effect.map(after(() => disk.discardDelay, Effect.void), () => {
      disk.onDiscard?.()
      disk.discards++
      disk.isDiscarded = true
    })
  }
})

export const make = <Self>(provides: Context.Key<Self, Part.Access>, disk: FakeDisk, options: Options = {}) =>
  Part.make({
    id: provides.key,
    provides,
    recognizes: options.isUnprefixed === true ? (bytes) => bytes[0] === mark.charCodeAt(0) : undefined,
    open: Effect.sync(() => {
      if (options.isVolatile === true) disk.clear()
      return {
        machine: machineOf(disk, options),
        report: () => ({
          diskBytes: disk.content.items.join("").length,
          details: { items: disk.content.items.length }
        }),
        connect: (access: Part.Access) => {
          disk.access = access
          const propose: Part.Access["propose"] = (text) => access.propose(`${mark}${String(text)}`)
          return Effect.succeed({
            client: { ...access, propose },
            onRequest: options.onRequest,
            served: options.served
          })
        }
      }
    })
  })
