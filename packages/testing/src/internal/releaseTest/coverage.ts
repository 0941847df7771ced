/** Counts what the generated commands did, and reports the commands whose effect was never compared. */
import type { Description } from "effect-raft/Replicated"
import { isInternal } from "effect-raft/shared/InternalCommands"
import * as Console from "effect/Console"
import * as Effect from "effect/Effect"
import type { Outcome, Versions } from "./upgrade.ts"

/** The command names of one service, or of the whole node. */
export type Group = ReadonlyArray<string>

interface Counts {
  sent: number
  succeeded: number
  changed: number
}

/** Logs to the platform's console, because `it.effect` provides a console that prints nothing. */
export const withPlatformConsole = <A, E>(effect: Effect.Effect<A, E>): Effect.Effect<A, E> =>
  Effect.provideService(effect, Console.Console, Console.Console.defaultValue())

export const warn = (message: string): Effect.Effect<void> => withPlatformConsole(Effect.logWarning(message))

/** Whether the library sends a command, for a queue or for leases. */
const isOfField = (command: NonNullable<Description["commands"]>[string] | undefined): boolean =>
  command?.queue !== undefined || command?.leases !== undefined

export class Coverage {
  private readonly versions: Versions
  /** The groups whose own commands must change the state. */
  private readonly groups: ReadonlyArray<Group>
  /** The groups whose command sequences changed the state. */
  private readonly effective: Array<Group> = []
  private readonly counts: ReadonlyMap<string, Counts>

  /** Counts the commands in `tested` that callers can send to the new version. */
  constructor(versions: Versions, groups: ReadonlyArray<Group>, tested: Group) {
    const { commands = {}, payloads } = versions.after
    const names = tested.filter((name) => Object.hasOwn(payloads, name) && !isInternal(commands[name] ?? {}))
      .filter((name) => !isOfField(commands[name]))
    this.versions = versions
    this.groups = groups
    this.counts = new Map(names.map((name) => [name, { sent: 0, succeeded: 0, changed: 0 }]))
  }

  /** Records a sequence. A command that both versions have counts only where both ran it. */
  add(group: Group, run: { readonly hasChanged: boolean; readonly outcomes: ReadonlyArray<Outcome> }): void {
    // A queue's worker changes the state even if the queue stays empty.
    const { after, before } = this.versions
    const own = run.outcomes.filter(({ name }) => !isOfField(after.commands?.[name] ?? before.commands?.[name]))
    const hasEffect = own.length < run.outcomes.length ? own.some(({ hasChanged }) => hasChanged) : run.hasChanged
    if (hasEffect || own.length === 0) this.effective.push(group)
    for (const { hasChanged, isCompared, isSuccess, name } of run.outcomes) {
      const counts = this.counts.get(name)
      if (counts === undefined || (!isCompared && Object.hasOwn(this.versions.before.payloads, name))) continue
      counts.sent++
      if (isSuccess) counts.succeeded++
      if (hasChanged) counts.changed++
    }
  }

  /** Whether each counted command of the group has changed the state at least `times` times. */
  hasReached(times: number, group: Group): boolean {
    return group.every((name) => (this.counts.get(name)?.changed ?? times) >= times)
  }

  /** Dies if a group never changed the state. Otherwise logs the counts, and names the commands without an effect. */
  conclude({ requireSuccess = false }: { readonly requireSuccess?: boolean }): Effect.Effect<void> {
    const idle = this.groups.find((names) =>
      !this.effective.some((group) => group.every((name) => names.includes(name)))
    )
    if (idle !== undefined) return Effect.die(new Error(nothingCompared(idle)))
    const all = [...this.counts]
    if (all.length === 0) return Effect.void
    const report = Effect.logInfo(["ReleaseTest found no difference in these commands:", ...all.map(lineOf)].join("\n"))
    const missed = all.filter(([, { changed }]) => changed === 0)
    if (missed.length === 0) return report
    return Effect.andThen(
      report,
      requireSuccess
        ? Effect.die(new Error(adviceOn(missed)))
        : warn(adviceOn(missed))
    )
  }
}

const nothingCompared = (names: Group): string =>
  "no random command changed the state, so nothing was compared. " +
  `Provide payloads that do: { payloads: { NameOfTheCommand: [...] } }. The commands are ${names.join(", ")}`

const lineOf = ([name, { changed, sent, succeeded }]: readonly [string, Counts]): string =>
  `  ${name}: succeeded ${succeeded} of ${sent} times, and changed the state ${changed} times`

const adviceOn = (missed: ReadonlyArray<readonly [string, Counts]>): string => {
  const facts = missed.map(([name, { succeeded }]) =>
    `${name} never ${succeeded > 0 ? "changed the state" : "succeeded"}`
  )
  const payloads = missed.map(([name]) => `${JSON.stringify(name)}: [...]`)
  return `ReleaseTest can miss an edit, because ${facts.join(", and ")}. ` +
    `Provide payloads that change the state: { payloads: { ${payloads.join(", ")} } }. ` +
    "Any valid value can stand for a generated ID. An empty list skips a command"
}
