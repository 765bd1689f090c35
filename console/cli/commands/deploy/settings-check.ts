/** Checks that the controller would accept its settings after the installation, before anything is stopped. */
