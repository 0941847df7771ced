/**
 * Starts the behaviour that feature level 5 adds to a built-in service. The service's upgrade marks its state, at the
 * same log entry on every member, and its handlers test that mark. Earlier entries therefore replay as they ran.
 */
import type * as Schema from "effect/Schema"

interface Upgrade {
  /** Receives only states of the schema that it was registered with. */
  run(state: unknown): unknown
}

const upgrades = new WeakMap<object, Upgrade>()

/**
 * Registers the upgrade of the service with this state schema, and returns the schema. `run` must return an upgraded
 * state unchanged.
 *
 * @category constructors
 */
export const register = <S extends Schema.Top>(schema: S, run: (state: S["Type"]) => S["Type"]): S => {
  upgrades.set(schema, { run })
  return schema
}

/**
 * Returns the upgrade that is registered for a state schema.
 *
 * @category getters
 */
export const find = (schema: object): Upgrade | undefined => upgrades.get(schema)
