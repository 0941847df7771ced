/** The operations on the queue of an outbox, for `@effect-raft/cli`. */
export { change, namesOf, overview } from "../internal/outbox/operator.ts"
