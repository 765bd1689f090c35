import { hash } from 'node:crypto';

/** A short hash of a program's error, without the times, process ids and line numbers that differ between attempts. */
export const causeIdOf = (error: string): string => hash('sha256', error.replaceAll(/\d+/g, '')).slice(0, 6);
