/** The result of one step of the replay check while it is being built, and the changes that several rules share. */
import * as Handlers from "./editedHandlers.ts"
import type { Action, Facts, LogLine, Task } from "./replayEvents.ts"
import type { Stored } from "./replayRecord.ts"
import type { State } from "./replayState.ts"

export interface Step {
  readonly state: State
  readonly actions: ReadonlyArray<Action>
  readonly logs: ReadonlyArray<LogLine>
  readonly task: Task | undefined
  /** The answer to `CheckpointDue` and `Stopping`. */
  readonly maySave: boolean
}

/** It lives for one call of `step`, and never changes the state that it started from. */
export class Draft implements Step {
  state: State
  readonly facts: Facts
  readonly actions: Array<Action> = []
  readonly logs: Array<LogLine> = []
  task: Task | undefined
  maySave = false

  constructor(state: State, facts: Facts) {
    this.state = state
    this.facts = facts
  }

  set(change: Partial<State>): void {
    this.state = { ...this.state, ...change }
  }

  act(action: Action): void {
    this.actions.push(action)
  }

  log(...line: LogLine): void {
    this.logs.push(line)
  }

  /** Starts a task. `stage` says what its result will mean. */
  start(task: Task, stage: Partial<Pick<State, "comparing" | "wait">> = {}): void {
    this.task = task
    this.set(stage)
  }

  block(reason: string): void {
    this.actions.push({ _tag: "ResolveBlockAlarm" }, { _tag: "Block", reason })
  }

  alarm(about: ReadonlyArray<string>, message: string): void {
    this.act({ _tag: "Alarm", about, message })
    this.log("Error", message)
  }

  store(change: Partial<Stored>): void {
    this.set({ record: { ...this.state.record, ...change } })
    this.act({ _tag: "StoreRecord" })
  }

  storeHandlers(): void {
    const { handlers, record, setup } = this.state
    this.store({ handlers: Handlers.toStore(handlers, setup, record.handlers) })
  }

  trust(names = this.state.handlers.edited): void {
    if (names.length === 0) return
    this.set({ handlers: Handlers.trust(this.state.handlers, names) })
    this.storeHandlers()
  }

  /** Records that a baseline covers the commands up to `activity`. */
  cover(activity: number, isConfirmed: boolean): void {
    this.set({ covered: { latest: activity, confirmed: isConfirmed ? activity : this.state.covered.confirmed } })
  }
}
