/** A migration often starts a new field at its initial value, whereas a replay computes the field from the log. */
import * as Equal from "effect/Equal"
import * as Predicate from "effect/Predicate"

const isContainer = (value: unknown): value is object =>
  Array.isArray(value) || (Predicate.isObject(value) && Object.getPrototypeOf(value) === Object.prototype)

/** Whether `replayed` differs from `migrated` only in fields that the migration has left at their initial values. */
export const onlyFillsFields = (replayed: unknown, migrated: unknown, initial: unknown): boolean => {
  if (Equal.equals(replayed, migrated)) return true
  if (!isContainer(replayed) || !isContainer(migrated) || !isContainer(initial)) return false
  return Object.keys({ ...replayed, ...migrated }).every((key) => {
    const [next, stored, first] = [replayed, migrated, initial].map((each): unknown => Reflect.get(each, key))
    return (Object.hasOwn(initial, key) && Equal.equals(stored, first)) || onlyFillsFields(next, stored, first)
  })
}
