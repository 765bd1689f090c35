import ava from 'ava';
import { openStorage, type Storage } from '../../../../node/storage/index.js';
import { restoreContract } from '../../../core/storage/restore-contract.js';
import { storageContract } from '../../../core/storage/storage-contract.js';
import { temporaryDirectory } from '../../../support/temporary-directory.js';

// Run the tests serially, so that they reuse one storage worker thread.
const test = ava.serial;

const about = { clusterName: 'c', nodeId: 'n1', softwareVersion: 'test', now: () => 1_000 };

const onFiles = (label: string) => {
  const directory = temporaryDirectory(label.replaceAll(' ', '-'));
  let storage: Storage = openStorage({ ...about, directory });
  return {
    storage: () => storage,
    crash: () => {
      // A close stands in for a crash here; kill.long.test.ts tests real crashes.
      storage.close();
      storage = openStorage({ ...about, directory });
      return storage;
    },
  };
};

storageContract(test, 'files', onFiles);
restoreContract(test, 'files', onFiles);
