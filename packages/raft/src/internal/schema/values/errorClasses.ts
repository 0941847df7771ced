/** Handles the fields of an error class that `Object.keys` does not list. */

/** The properties of an `Error` that are inherited or not enumerable. */
const errorFields: ReadonlyArray<string> = ["name", "message", "cause", "stack"]

/** Copies an error to a plain object, including `errorFields`. Returns any other value unchanged. */
export const withErrorFields = (fields: unknown): unknown => {
  if (!(fields instanceof Error)) return fields
  const names = [...Object.keys(fields), ...errorFields.filter((name) => name in fields)]
  return Object.fromEntries(names.map((name) => [name, Reflect.get(fields, name)]))
}
