import type { Impact } from '../../wire/schemas/operations.js';

/** The quorum of so many voters, and the further failures that they survive. */
export function impactOf(voters: number, healthyVoters: number): Impact {
  const quorum = Math.floor(voters / 2) + 1;
  return { voters, healthyVoters, quorum, failuresSurvived: Math.max(0, healthyVoters - quorum) };
}
