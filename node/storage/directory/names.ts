/** Names of the files and folders in a data directory. */
export const raftFileName = 'raft.db';
export const modelFileName = 'model.db';
/** Events that this controller published or received. */
export const historyFileName = 'history.db';
/** Snapshots for followers. */
export const transferFolderName = 'transfer';
/** Snapshots requested without a path. */
export const snapshotsFolderName = 'snapshots';
/** Snapshots requested by operators, and files that a reset has moved away. */
export const backupsFolderName = 'backups';
/** A snapshot that is to be restored. */
export const restoreFolderName = 'restore';
