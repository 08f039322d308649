// Helpers that keep the cost of a page linear in the number of nodes.

// Caches a function's result for each object, which must not change afterwards.
export function once<K extends object, T>(make: (key: K) => T): (key: K) => T {
  const known = new WeakMap<K, T>();
  return key => {
    if (!known.has(key)) known.set(key, make(key));
    return known.get(key)!;
  };
}

const setOf = once((nodes: string[]) => new Set(nodes));
export const has = (nodes: string[], node: string) => setOf(nodes).has(node);

export function groupBy<T, K>(items: T[], key: (item: T) => K): Map<K, T[]> {
  const groups = new Map<K, T[]>();
  for (const item of items) {
    const known = groups.get(key(item));
    if (known) known.push(item);
    else groups.set(key(item), [item]);
  }
  return groups;
}

export const median = (values: number[]) => [...values].sort((a, b) => a - b)[values.length >> 1];
