/** Gives a query of the library's own the cluster's date, although its service has no `time: "date"`. */
const key = Symbol.for("effect-raft/DateReader")

/** Whether the leader must log dates for a service in this state. */
export type IsNeeded = (state: unknown) => boolean

/** The handler's result for a payload, given the date if the log has one. */
type Read<State, Payload, A> = (state: State, payload: Payload, date: number | undefined) => A

export const make = <State, Payload, A>(isNeeded: (state: State) => boolean, read: Read<State, Payload, A>) =>
  Object.assign(
    (state: State, payload: Payload, _applied: unknown, _now: number, date?: number) => read(state, payload, date),
    { [key]: isNeeded }
  )

/** The service's layer checks that the state has the handler's type. */
const isCheck = (value: unknown): value is IsNeeded => typeof value === "function"

export const find = (handler: object): IsNeeded | undefined => {
  const found: unknown = Reflect.get(handler, key)
  return isCheck(found) ? found : undefined
}
