/** The operations on the queue of an outbox, for `@effect-raft/cli`. */
export {
  change,
  changeItems,
  deadIds,
  itemsLevel,
  maxLimit,
  namesOf,
  type Outcome,
  overview
} from "../internal/outbox/operator.ts"
