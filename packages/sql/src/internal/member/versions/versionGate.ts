/** Follows a database's `VersionRecord`, and keeps the commands that the record refuses from the database. */
import { Log, Membership } from "effect-raft/engine"
import type * as Part from "effect-raft/Part"
import * as Text from "effect-raft/shared/Text"
import { type Command, CommandUnsupported, type StateMachine } from "effect-raft/StateMachine"
import * as Effect from "effect/Effect"
import type { Database } from "../../sqlite/database/database.ts"
import { refusalIn, runsOf } from "../../sqlite/versions/refusals.ts"
import * as Versions from "../../sqlite/versions/versionRecord.ts"
import { isAboutVersions, tryDecode } from "../../statements/protocol/commandCodec.ts"
import type { ControlCommand, Runtime } from "../../statements/protocol/statement.ts"
import type { Call } from "../../workers/calls.ts"
import { Condition } from "../waiting.ts"
import { UndecidedStatements } from "./undecidedStatements.ts"

type Machine = StateMachine["Service"]

export class VersionGate {
  readonly own: Runtime
  /** The record after the last command. Undefined below format version 5. */
  record: Versions.VersionRecord | undefined
  /** Set while the node waits at a command. */
  refusal: Versions.Refusal | undefined
  /** The refusal of the last vote that this member has lost. It outlasts the rebuild. */
  lostVote: Versions.Refusal | undefined
  /** Counts refusals and restores. Each invalidates the replies that have no verdict yet. */
  generation = 0
  /** Whether no other member had a database at startup. */
  #isAlone = false
  /**
   * The members without a full vote: `silent` since a timeout or shutdown, or the `uncheckedFrom` of their last vote.
   */
  readonly standings = new Map<string, "silent" | number>()
  readonly #call: Call<Database>
  readonly #undecided = new UndecidedStatements()
  readonly #changed = new Condition()
  readonly until = this.#changed.until

  constructor(call: Call<Database>, own: Runtime) {
    this.#call = call
    this.own = own
  }

  /** Reads the record. A writer that fails here is damaged or awaits a restore, and applies no command either. */
  readonly load: Effect.Effect<void> = Effect.suspend(() => this.#call("versions")).pipe(
    Effect.map((record) => {
      this.record = record
      this.#undecided.forgetUpTo(record?.decided ?? 0)
      return this.#changed.notify()
    }),
    Effect.catchDefect(() => Effect.void)
  )

  /** The node reads the position whenever the database may have changed without a command. */
  extendDisk(disk: Part.Disk): Part.Disk {
    const bind = (log: Part.Log) => {
      const members = Membership.reachable(Log.membership(log.loaded.log))
      this.#isAlone = members.filter(({ isWitness }) => isWitness !== true).length === 1
      return disk.bind(log)
    }
    return { ...disk, bind, position: Effect.tap(disk.position, this.load) }
  }

  extend(machine: Machine): Machine {
    return {
      ...machine,
      apply: (commands) =>
        Effect.suspend(() => {
          this.refusal = undefined
          const isSteady = Versions.isSteady(this.record, this.own.sqlite)
          return isSteady && !commands.some(({ payload }) => isAboutVersions(payload))
            ? machine.apply(commands)
            : this.#applyRuns(machine, commands)
        }),
      // Results without a verdict stay out of the divergence check, which could tie, or choose another winner.
      keep: () => {
        const { record } = this
        const kept = machine.keep?.()
        if (record === undefined || kept === undefined) return kept
        if (!Versions.isInTransition(record)) return record.unchecked > 0 ? undefined : kept
        return { form: kept.form, bytes: () => [Text.encode(`decided ${record.decided}`)] }
      },
      restore: (snapshot) =>
        Effect.suspend(() => {
          this.generation++
          return Effect.map(machine.restore(snapshot), () => this.refusal = undefined)
        })
    }
  }

  readonly #applyRuns = Effect.fnUntraced({ self: this }, function*(machine: Machine, all: ReadonlyArray<Command>) {
    const replies: Array<unknown> = []
    for (const run of this.#hasNoCheck ? all.map((each) => [each]) : runsOf(all)) {
      const first = run[0] && tryDecode(run[0].payload)
      if (first !== undefined && "kind" in first) this.#observe(first)
      const { own, record } = this
      let refusal = refusalIn(record, run, own)
      // The previous version may have committed and acknowledged a transaction that conflicts now.
      if (record && !refusal && this.#hasNoCheck && first && (yield* this.#call("conflicts", first))) {
        refusal = Versions.foreignWrite(record, own)
      }
      if (refusal !== undefined && first && "kind" in first && first.kind === "vote") {
        refusal = this.lostVote = this.#withStatements(refusal, first.index)
      }
      if (refusal !== undefined) return [...replies, this.#refuse(refusal)]
      this.#remember(run)
      for (const reply of yield* machine.apply(run)) replies.push(reply)
      if (replies.at(-1) instanceof CommandUnsupported) break
      yield* this.load
    }
    return replies
  })

  #remember(run: ReadonlyArray<Command>): void {
    for (const { payload, position } of run) {
      const command = tryDecode(payload)
      if (command !== undefined) this.#undecided.add(position.index, command)
    }
  }

  #withStatements(refusal: Versions.Refusal, ballot: number): Versions.Refusal {
    const statements = this.#undecided.describeUpTo(ballot)
    return statements === "" ? refusal : { ...refusal, reason: `${refusal.reason}, for ${statements}` }
  }

  #observe(command: ControlCommand): void {
    if (command.kind === "phase") this.standings.clear()
    if (command.kind !== "vote") return
    if (command.index === 0) this.standings.set(command.member, "silent")
    else if (command.uncheckedFrom === 0) this.standings.delete(command.member)
    else this.standings.set(command.member, command.uncheckedFrom)
  }

  /** Whether the next write comes from another version, and no other member can check its result. */
  get #hasNoCheck(): boolean {
    return this.#isAlone && Versions.isForeign(this.record, this.own.sqlite)
  }

  #refuse(refusal: Versions.Refusal): CommandUnsupported {
    this.refusal = refusal
    this.generation++
    this.#changed.notify()
    return new CommandUnsupported({ detail: this.explain(refusal) })
  }

  explain({ needs, reason }: Versions.Refusal): string {
    const start = this.#isAlone ?
      "Start" :
      "The node copies another member's database. If no member is healthy, start"
    return `${reason}. ${start} this node with ${needs.name}, run \`effect-raft snapshot\`, and then upgrade again`
  }
}
