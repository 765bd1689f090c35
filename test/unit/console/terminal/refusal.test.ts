import test from 'ava';
import { afterEarlierChange, failedCheck } from '../../../../console/terminal/refusal.js';

test('a refusal after an earlier change keeps its code and remedy, and does not say that nothing was changed', (t) => {
  const refused = failedCheck({ sentence: 'the port is in use', remedy: 'Free it.' }, []);
  t.is(refused.message, 'the port is in use; nothing was changed');
  t.like(afterEarlierChange(refused), { code: 'check-failed', message: 'the port is in use', remedy: 'Free it.' });
  const other = new Error('disk full');
  t.is(afterEarlierChange(other), other);
});
