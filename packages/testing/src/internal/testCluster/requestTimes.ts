/**
 * Finds the cluster time at which each client request ran.
 *
 * Cluster time is not the simulation's time: it stops while there is no leader, and each node estimates it for its
 * queries. So this module records the times that the handlers receive, and matches them with the calls that a request
 * made. Concurrent requests with the same payload cannot be told apart, so a request may have several possible times.
 */
import type { HandlerCall } from "effect-raft/shared/HandlerObserver"
import * as Predicate from "effect/Predicate"
import type { Operation } from "../../Operation.ts"

/** A client's request. `from` and `to` count the handler calls before its invocation and before its response. */
export interface Request<Action> {
  readonly action: Action
  readonly sent: Array<{ readonly tag: string; readonly payload: unknown }>
  readonly from: number
  to: number | undefined
}

/** Whether a handler's name in the log, which may have a service prefix and a version, belongs to a client's method. */
const hasTag = ({ name }: HandlerCall, tag: string): boolean => `/${name}`.replace(/@\d+$/, "").endsWith(`/${tag}`)

/** Compares only the parts that both payloads have, because a schema drops unknown fields and adds defaults. */
const mayBeSame = (sent: unknown, received: unknown, depth = 0): boolean => {
  if (sent === undefined || received === undefined || depth > 8) return true
  if (!Predicate.isObjectOrArray(sent) || !Predicate.isObjectOrArray(received)) return Object.is(sent, received)
  return Object.entries(received).every(([name, part]) => mayBeSame(Reflect.get(sent, name), part, depth + 1))
}

export class RequestTimes {
  /** The calls of query handlers, and the first call for each command in the log. */
  private readonly calls: Array<HandlerCall> = []
  private readonly applied = new Set<string>()

  /** Records a handler call. A restored cluster may reuse a position, so the time is part of a command's identity. */
  readonly observe = (call: HandlerCall): void => {
    if (call.position !== undefined) {
      const key = `${call.position.term} ${call.position.index} ${call.now}`
      if (this.applied.has(key)) return
      this.applied.add(key)
    }
    this.calls.push(call)
  }

  begin<Action>(action: Action): Request<Action> {
    return { action, sent: [], from: this.calls.length, to: undefined }
  }

  end(request: Request<unknown>): void {
    request.to = this.calls.length
  }

  /** Returns a view of the service that records the request's calls. */
  recording<Service>(service: Service, { sent }: Request<unknown>): Service {
    if (!Predicate.isObject(service)) return service
    return new Proxy(service, {
      get: (target, tag) => {
        const member: unknown = Reflect.get(target, tag)
        if (typeof member !== "function" || typeof tag !== "string") return member
        return new Proxy(member, {
          apply: (method, _, parameters: ReadonlyArray<unknown>) => {
            sent.push({ tag, payload: parameters[0] })
            return Reflect.apply(method, target, parameters)
          }
        })
      }
    })
  }

  /** Returns the operations with their plain actions, and the possible times of each: none if it never ran. */
  resolve<Action, Result>(operations: ReadonlyArray<Operation<Request<Action>, Result>>) {
    type Each = Operation<Request<Action>, Result>
    // A command of unknown outcome may run long after its caller has given up.
    const during = ({ action: { from, to }, outcome }: Each) =>
      this.calls.slice(from, outcome._tag === "Ok" ? to : undefined)
    const matching = (operation: Each) =>
      during(operation).filter((call) =>
        operation.action.sent.some(({ payload, tag }) => hasTag(call, tag) && mayBeSame(payload, call.payload))
      )
    // Some requests cannot be matched, for example if a schema transforms the payload, or the service wraps another.
    const isReliable = operations.every((each) => each.outcome._tag !== "Ok" || matching(each).length > 0)
    const timesOf = (operation: Each): ReadonlyArray<number> => {
      const { action, outcome } = operation
      if (outcome._tag === "Fail") return []
      const own = matching(operation)
      const calls = isReliable || (outcome._tag === "Ok" && own.length > 0) ? own : during(operation)
      if (calls.length === 0 && outcome._tag === "Ok") return [this.calls[action.from - 1]?.now ?? 0]
      return [...new Set(calls.map(({ now }) => now))]
    }
    return {
      operations: operations.map((operation) => ({ ...operation, action: operation.action.action })),
      times: operations.map(timesOf)
    }
  }
}
