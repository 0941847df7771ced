/** Replays a log from below feature level 5 with one release, and has each call repeated with the seal on. */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Text from "../../../shared/Text.ts"
import { type Command, CommandFailed } from "../../../StateMachine.ts"
import { sealedCapability } from "../../capabilities/serviceCapabilities.ts"
import { dueVersionIn } from "../../capabilities/timeCapabilities.ts"
import { dateAt, sourceFor } from "../../clocks/calendar.ts"
import { isTypedInLog } from "../../commands/changes/typedCommands.ts"
import type { SessionTable } from "../../commands/sessions/sessionTable.ts"
import { isChecked } from "../../machine/replayTrace.ts"
import { isExpectedError } from "../../service/machine/replies.ts"
import { routeIn } from "../../service/machine/routes.ts"
import type { Slot } from "../../service/machine/slot.ts"
import type { Replay } from "../logReader.ts"
import { type Definition, type Release, upgrade } from "../release.ts"
import { Allowance } from "./allowance.ts"
import type { Fact, Findings } from "./fact.ts"
import * as LastState from "./lastState.ts"
import type { Handler } from "./sealedRuns.ts"
import { type Call, SealedService } from "./sealedService.ts"

/** The number of calls of each handler that get a trial, however long that takes. */
const owedTrials = 10

/** A version of a logged command that the release can run. */
interface Runnable extends Handler {
  readonly command: Command
  readonly service: SealedService | undefined
}

const replyIn = (reply: unknown): Call["reply"] =>
  reply instanceof CommandFailed ? undefined : [isExpectedError(reply) ? reply.error : reply]

/** What precedes the names of a service's commands in the log. */
const prefixIn = (name: string): string => name.slice(0, name.lastIndexOf("/") + 1)

export class SealedReplay implements Replay<Fact> {
  readonly #release: Release
  readonly #table: SessionTable
  /** The application's services, by their IDs. */
  readonly #services: ReadonlyMap<string, SealedService>

  /** `now` returns monotonic milliseconds. */
  constructor(release: Release, table: SessionTable, now: () => number) {
    const allowances = {
      copies: new Allowance(now, 1),
      trials: new Allowance(now, owedTrials)
    }
    this.#release = release
    this.#table = table
    this.#services = new Map(
      release.slots.filter(({ id }) => isChecked(id))
        .map((slot) => [slot.id, new SealedService(slot, release.entryClock, allowances)])
    )
  }

  /** Whether the cluster has been finalized. */
  get isSealed(): boolean {
    return this.#table.agreed.includes(sealedCapability)
  }

  agree(): Effect.Effect<Findings> {
    return Effect.as(this.isSealed ? Effect.void : this.#release.agree, [])
  }

  due(): number {
    return this.isSealed ? Number.POSITIVE_INFINITY : this.#release.due()
  }

  endBatch(): Findings {
    for (const each of this.#services.values()) {
      if (each.slot.service.due === undefined) continue
      const functions = this.#loggedDueOf(each.slot)
      each.hasGaps ||= functions === undefined && this.#release.list.missingDue !== undefined
      each.copy.isOfNewest &&= functions !== each.slot.service.previousDue || functions === undefined
    }
    return []
  }

  apply(logged: Command): Effect.Effect<Findings> {
    if (this.isSealed || !isTypedInLog(logged.payload)) return Effect.succeed([])
    const release = this.#release
    const received = release.receive(logged)
    const name = release.codecs.tagOf(received.payload) ?? ""
    const definition = release.newestOf(name)
    const own = this.#runnable(release.commands.get(name), received)
    const newest = definition?.name === name
      ? own
      : this.#runnable(definition, definition && upgrade(received, definition))
    // A release without the logged version continues with the results of the newest one.
    const replayed = own ?? newest
    if (replayed === undefined) return Effect.succeed(this.#skip(name))
    const { command, service } = replayed
    const before = service?.copy.update()
    if (service === undefined || before === undefined) return Effect.as(release.apply(command), [])
    const skipped: Findings = newest === undefined
      ? [{ _tag: "PayloadSkipped", service: service.slot.id, handler: `${service.slot.id}.${definition?.own}` }]
      : []
    const call = { index: logged.position.index, before, logged: replayed, newest }
    return Effect.map(release.apply(command), (reply) => [
      ...skipped,
      ...service.check({ ...call, reply: replyIn(reply), payload: () => release.payloadIn(command) })
    ])
  }

  wake(now: number, index: number): Findings {
    const calls = [...this.#services.values()]
      .filter(({ slot: { state, timed } }) => timed.dueOf(state, this.#table.agreed) <= now)
      .map((service) => ({ service, before: service.copy.update() }))
    this.#release.wake(now)
    return calls.flatMap(({ before, service }) => before ? this.#checkDeadline(service, { index, before }) : [])
  }

  /** Must be called after the last entry. */
  finish(): Findings {
    const { log } = this.#release.entryClock
    return [...this.#services.values()].flatMap((each) => LastState.check(each, log, this.#nowIn(each.slot)))
  }

  #checkDeadline(service: SealedService, call: Pick<Call, "before" | "index">): Findings {
    const { runs, slot, slot: { id, service: { onDue } } } = service
    const applied = this.#loggedDueOf(slot)?.onDue
    if (onDue === undefined || applied === undefined) return []
    const now = this.#nowIn(slot)
    const logged = LastState.handlerOf(id, applied, now)
    const isNewestDue = () => Number(Result.getOrUndefined(runs.due(call.before.frozen))) <= now
    const newest = applied === onDue ? logged : isNewestDue() ? LastState.handlerOf(id, onDue, now) : undefined
    const hasFailed = slot.timed.problemAt(Number.POSITIVE_INFINITY)?.kind === "OnDueFails"
    return service.check({ ...call, logged, newest, reply: hasFailed ? undefined : [undefined], payload: () => [] })
  }

  /** The version of `due` and `onDue` that the log has enabled, if the release has it. */
  #loggedDueOf({ id, service, service: { dueVersion = 1, previousDue } }: Slot) {
    const version = dueVersionIn(this.#table.agreed, id)
    return version === dueVersion ? service : version === dueVersion - 1 ? previousDue : undefined
  }

  /** The present in a service's own time. */
  #nowIn({ id, service }: Slot): number {
    const dates = service.time === "date" ? sourceFor(this.#release.calendar, id) : undefined
    return dateAt(dates?.logged, this.#table.now)
  }

  #runnable(definition: Definition | undefined, command: Command | undefined): Runnable | undefined {
    const { codecs, payloadIn, routes } = this.#release
    if (definition === undefined || command === undefined || payloadIn(command).length === 0) return undefined
    const { label, unobserved } = routeIn(routes, definition.name)
    const text = Text.decode(command.payload)
    return {
      name: label,
      command,
      service: this.#services.get(definition.id),
      run: (state) => unobserved(state, codecs.decodeCommand(text)[1], { ...command.position }, this.#table.now)
    }
  }

  #skip(name: string): Findings {
    const sibling = [...this.#release.commands.values()].find((each) => prefixIn(each.name) === prefixIn(name))
    const service = sibling && this.#services.get(sibling.id)
    if (service !== undefined) service.hasGaps = true
    return []
  }
}
