/** Sends and receives the messages of the divergence check, and records the hashes in them. */
import * as Option from "effect/Option"
import type { Index, NodeId } from "../../../engine/data/LogPosition.ts"
import type { Report } from "../replay/peerEvidence.ts"
import type { CheckContext, Options } from "./checkContext.ts"
import { type Message, messages } from "./hashMessages.ts"
import { type Hashes, type HashReport, sole } from "./machineHashes.ts"

export class HashExchange {
  private readonly options: Options
  private readonly context: CheckContext
  private readonly onRequest: (after: Index) => void
  /** The highest index at which another member has requested or reported a hash. */
  lastHeard: Index = 0

  constructor(context: CheckContext, onRequest: (after: Index) => void) {
    this.options = context.options
    this.context = context
    this.onRequest = onRequest
  }

  ping(id: NodeId): boolean {
    return this.options.notes.send(id, messages.write("ping"))
  }

  send(message: Message): void {
    const { id, notes } = this.options
    for (const member of this.context.members) if (member !== id) notes.send(member, messages.write(message))
  }

  /** Records and broadcasts this node's hashes. */
  reportHash({ hashes: all, ...rest }: HashReport, services: Report["services"]): void {
    const { copies } = this.context.marks
    this.recordHash(this.options.id, { ...rest, hashes: all }, copies)
    const hashes = all.filter(([machine]) => !this.context.quarantine.covers(machine))
    const outvoted = all.filter((hash) => !hashes.includes(hash))
    const isCopy = copies.includes(this.context.machines?.original() ?? sole)
    const report = { ...rest, ...(copies.length > 0 && { isCopy, copies }), ...(outvoted.length > 0 && { outvoted }) }
    const state = hashes.find(([machine]) => machine === this.context.machines?.original())?.[1]
    // A message with neither `state` nor `parts` would be a request.
    const hasParts = this.options.machines !== undefined || state === undefined
    const edits = {
      ...(this.options.replay?.isUnverified === true && { isUnverified: true }),
      ...(this.options.replay?.isMigrating === true && { isUnverified: true, isMigrating: true }),
      ...(services && { services })
    }
    this.send({ ...report, ...edits, ...(state !== undefined && { state }), ...(hasParts && { parts: hashes }) })
  }

  reportToReplay(from: NodeId, after: Index, hashes: Hashes, rest: Omit<Report, "hash">): void {
    const { replay } = this.options
    replay?.onReported(after, from, { hash: hashes.find(([id]) => id === replay.machine)?.[1], ...rest })
  }

  private recordHash(id: NodeId, { after, hashes, took = 0 }: HashReport, copies: ReadonlyArray<string>): void {
    const { clock, id: own, membership } = this.options
    const now = clock.now()
    this.context.hashes.add(after, id, hashes, { own, membership: membership(), now }, copies)
    this.context.schedule.charge(id, after, took, now)
  }

  private answerPing(from: NodeId): void {
    const { isApplying, notes, replay } = this.options
    if (isApplying?.() !== true) return
    if (replay !== undefined) notes.send(from, messages.write({ forms: replay.forms }))
    notes.send(from, messages.write("pong"))
  }

  readonly receive = (bytes: Uint8Array, from: NodeId, isClient: boolean): void => {
    const read = isClient ? Option.none() : messages.read(bytes)
    // Ignore non-members, which could use an unbounded number of IDs.
    if (Option.isNone(read) || !this.context.members.includes(from)) return
    if (read.value === "ping") return this.answerPing(from)
    if (read.value === "pong") {
      this.context.progress.onPong(from)
      return this.options.replay?.peers.onPong(from)
    }
    if ("forms" in read.value) return this.options.replay?.peers.onPong(from, read.value.forms)
    if ("hashing" in read.value) {
      this.context.progress.onNotice(from, read.value.hashing)
      return this.context.hashes.onHashing(read.value.hashing, from, this.options.clock.now())
    }
    const { after, copies = [], isCopy = false, isUrgent = false, outvoted = [], parts, state, took = 0 } = read.value
    const original = state === undefined ? [] : [[this.context.machines?.original() ?? sole, state] as const]
    this.lastHeard = Math.max(this.lastHeard, after)
    if (isUrgent) {
      this.context.schedule.isUrgent = this.options.leaderLastIndex() !== undefined
      this.context.progress.onUrgent(after)
    } else if (state === undefined && parts === undefined) this.onRequest(after)
    else {
      const hashes = (this.options.machines && parts) ?? original
      this.context.progress.onReport(from, after)
      this.recordHash(from, { after, hashes, took }, hashes === parts ? copies : isCopy ? hashes.map(([id]) => id) : [])
      this.recordHash(from, { after, hashes: this.context.quarantine.admit(from, outvoted) }, copies)
      const { isMigrating = false, isUnverified = false, services } = read.value
      this.reportToReplay(from, after, hashes, { isMigrating, isUnverified, services })
    }
    this.context.wakeup.openUnsafe()
  }
}
