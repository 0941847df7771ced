/**
 * The states of several services, as one immutable value.
 *
 * They form a linked list that starts with the service that changed last. A command therefore copies only the cells
 * of the services that have changed since its own service did, and idle services cost nothing.
 */
import type { Described } from "./registry.ts"

export interface Service {
  readonly described: Described
  readonly initial: unknown
}

/** The state of one service, with a revision that increases on every change. */
interface Cell {
  readonly service: Service
  readonly value: unknown
  readonly revision: number
  /** Whether the value was derived from the initial state. */
  readonly isDerived: boolean
  readonly next: Cell | undefined
}

const without = (cell: Cell | undefined, removed: Service): Cell | undefined => {
  if (cell === undefined || cell.service === removed) return cell?.next
  const { isDerived, next, revision, service, value } = cell
  return { service, value, revision, isDerived, next: without(next, removed) }
}

export class States {
  readonly #head: Cell | undefined

  /** Without an argument, every service has its initial state. */
  constructor(head?: Cell) {
    this.#head = head
  }

  get lastChanged(): Service | undefined {
    return this.#head?.service
  }

  of(service: Service): unknown {
    const cell = this.#cellOf(service)
    return cell === undefined ? service.initial : cell.value
  }

  revisionOf(service: Service): number {
    return this.#cellOf(service)?.revision ?? 0
  }

  /** Whether a service has its initial state, which snapshots omit. */
  isInitial(service: Service): boolean {
    return this.#cellOf(service)?.isDerived === true || Object.is(this.of(service), service.initial)
  }

  with(service: Service, value: unknown, revision: number): States {
    return Object.is(value, this.of(service))
      ? this
      : new States({ service, value, revision, isDerived: false, next: without(this.#head, service) })
  }

  /** Like `with`, for a value that still counts as the initial state. */
  withDerived(service: Service, value: unknown, revision: number): States {
    return new States({ service, value, revision, isDerived: true, next: without(this.#head, service) })
  }

  #cellOf(service: Service): Cell | undefined {
    let cell = this.#head
    while (cell !== undefined && cell.service !== service) cell = cell.next
    return cell
  }
}
