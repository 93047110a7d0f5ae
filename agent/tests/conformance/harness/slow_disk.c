/* A preloaded library that makes every flush wait while the file in LABRUN_DISK_STALLS exists. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

/* Appends the file's path to the file in LABRUN_DISK_FLUSHED, if that exists. */
static void record(int file) {
    const char *list = getenv("LABRUN_DISK_FLUSHED");
    int out = list ? open(list, O_WRONLY | O_APPEND) : -1;
    char link[32], path[4096] = "";
    if (out < 0) {
        return;
    }
    snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    if (readlink(link, path, sizeof path - 1) > 0) {
        dprintf(out, "%s\n", path);
    }
    close(out);
}

static int is_table(int file) {
    char link[32], path[4096] = "";
    snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    struct stat info;
    if (fstat(file, &info) != 0 || !S_ISREG(info.st_mode)) {
        return 0;
    }
    return readlink(link, path, sizeof path - 1) > 0 && strstr(path, "/base/") != NULL;
}

/* The file in LABRUN_DISK_TABLES_STALL holds up only the flushes of tables, and so only checkpoints. */
int fsync(int file) {
    const char *sign = getenv("LABRUN_DISK_STALLS");
    const char *tables = getenv("LABRUN_DISK_TABLES_STALL");
    while (tables && access(tables, F_OK) == 0 && is_table(file)) {
        usleep(10000);
    }
    while (sign && access(sign, F_OK) == 0) {
        usleep(10000);
    }
    record(file);
    return 0;
}

int fdatasync(int file) {
    return fsync(file);
}

/* Each write of a page or of WAL takes the milliseconds that are in the file LABRUN_DISK_DELAY. */
ssize_t pwrite(int file, const void *data, size_t length, off_t offset) {
    const char *path = getenv("LABRUN_DISK_DELAY");
    FILE *delay = path ? fopen(path, "r") : NULL;
    unsigned milliseconds = 0;
    if (delay) {
        if (fscanf(delay, "%u", &milliseconds) == 1) {
            usleep(milliseconds * 1000);
        }
        fclose(delay);
    }
    return syscall(SYS_pwrite64, file, data, length, offset);
}
