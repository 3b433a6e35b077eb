/* Linked with one part of node/, whole, and the parts that it may call: the link fails if it calls
 * any other. */
int main(void)
{
	return 0;
}
